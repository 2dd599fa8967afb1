import { describe, expect, test } from 'vitest'
import { run, runCommandInProcess } from '../../test/fixtures/processes.ts'

// Goal: a wrong command line or environment is explained, with exit code 2. `run` runs a `synod` command in a process
// of its own.

describe('usage errors are explained, and nothing is executed', () => {
  const usageErrors: { name: string; args: string[]; env?: Record<string, string>; message: RegExp }[] = [
    { name: 'an unknown flag', args: ['start', '--nmae', 'a'], message: /unknown option '--nmae'[\s\S]*--name/ },
    { name: 'an unknown command', args: ['strat'], message: /unknown command 'strat'[\s\S]*start/ },
    { name: 'a missing argument', args: ['get'], message: /missing required argument 'key'/ },
    { name: 'a number that is not numeric', args: ['get', 'a', '--limit', 'ten'], message: /--limit.*an integer/ },
    {
      name: 'an unknown variable',
      args: ['get', 'a'],
      env: { SYNOD_ENDPOINT: 'x:1' },
      message: /SYNOD_ENDPOINT is unknown: did you mean SYNOD_ENDPOINTS/,
    },
    {
      name: 'an unknown variable that resembles no known one',
      args: ['get', 'a'],
      env: { SYNOD_XYZZY: 'x' },
      message: /SYNOD_XYZZY is unknown: see/,
    },
    {
      name: 'a variable that would select data',
      args: ['get', 'a'],
      env: { SYNOD_PREFIX: 'true' },
      message: /SYNOD_PREFIX is unknown/,
    },
    {
      name: 'a variable that would make all members of a cluster the same',
      args: ['cluster', 'dev', '--data-dir', '/dev/null'],
      env: { SYNOD_LISTEN_PEER_URLS: 'http://127.0.0.1:1' },
      message: /SYNOD_LISTEN_PEER_URLS is set, but cluster dev gives each member its own --listen-peer-urls/,
    },
    {
      name: 'a member without an address',
      args: ['member', 'add', 'm4'],
      message: /required option '--peer-urls <urls>'/,
    },
    {
      name: 'an invalid peer URL',
      args: ['member', 'add', 'm4', '--peer-urls', 'nowhere'],
      message: /--peer-urls: nowhere: expected http:/,
    },
    { name: 'an empty directory', args: ['start', '--data-dir', ''], message: /--data-dir is empty/ },
    {
      name: 'an empty directory of a cluster',
      args: ['cluster', 'dev', '--data-dir='],
      message: /--data-dir is empty/,
    },
    {
      name: 'a key that reads like a flag',
      args: ['get', '-key'],
      message: /A key that begins with - goes after --, as in: synod get -- -key/,
    },
    {
      name: 'a boolean variable with an invalid value',
      args: ['start'],
      env: { SYNOD_INSECURE_PEERS: 'maybe' },
      message: /SYNOD_INSECURE_PEERS is "maybe"/,
    },
    {
      name: 'a client address that other machines can reach',
      args: ['start', '--listen-client-urls', '0.0.0.0:1'],
      message: /--listen-client-urls: 0.0.0.0:1 can be reached/,
    },
    {
      name: 'a plaintext peer address that other machines can reach',
      args: ['start', '--initial-advertise-peer-urls', 'http://10.1.1.1:1'],
      message: /add --insecure-peers/,
    },
  ]
  for (const { name, args, env, message } of usageErrors) {
    test(name, async () => {
      const { code, stderr } = await runCommandInProcess(args, env)
      expect(stderr).toMatch(message)
      expect(code).toBe(2)
    })
  }

  test('a boolean variable that is set to false does not enable its flag', async () => {
    const args = ['start', '--initial-advertise-peer-urls', 'http://10.1.1.1:1']

    const { code, stderr } = await run(args, { env: { SYNOD_INSECURE_PEERS: 'false' } })

    expect(stderr).toContain('add --insecure-peers')
    expect(code).toBe(2)
  })

  test('an invalid transaction is rejected', async () => {
    const { code, stderr } = await run(['txn'], { stdin: 'nonsense\n' })

    expect(stderr).toContain('line 1: nonsense: expected a comparison')
    expect(code).toBe(2)
  })
})
