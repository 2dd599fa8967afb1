import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { exitCodes } from '../../src/base/exit.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { freePorts } from '../fixtures/ports.ts'
import { runCommandInProcess, synod, temporaryFolder } from '../fixtures/processes.ts'

// Goal: `synod kubernetes users` sets up users and their permissions from a JSON description, which maps each user to
// key prefixes and the access to them. Method: run it against a real member that identifies users by certificate.

test.each([
  { args: ['{"app": {"app/": "all"}}', '--cert=root.crt'], message: /<json>: .* Expected/ },
  { args: ['{"root": {}}', '--cert=root.crt'], message: /root cannot be limited/ },
  { args: ['{}'], message: /--cert is required/ },
])('kubernetes users refuses $args', async ({ args, message }) => {
  const { code, stderr } = await runCommandInProcess(['kubernetes', 'users', ...args])

  expect(code).toBe(exitCodes.usage)
  expect(stderr).toMatch(message)
})

test('kubernetes users grants exactly the described permissions, and can be repeated', async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  const ca = join(folder.path, 'ca.crt')
  writeFileSync(ca, authority.pem)
  const pairOf = (name: string): ReturnType<typeof writePair> => writePair(folder.path, name, authority.issue({ name }))
  const url = `https://127.0.0.1:${await freePorts(1)}`
  const server = pairOf('server')
  const member = synod([
    'start',
    `--create=${today()}`,
    `--data-dir=${join(folder.path, 'data')}`,
    `--listen-client-urls=${url}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${await freePorts(1)}`,
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    `--trusted-ca-file=${ca}`,
    '--client-cert-auth',
  ])
  onTestFinished(async () => member.kill())
  await member.said(/serves clients/)

  /** Runs `synod` with a certificate for this user, and returns its exit code. */
  const runAs = async (user: string, ...args: string[]): Promise<number | null> => {
    const { cert, key } = pairOf(user)
    const connection = [`--endpoints=${url}`, `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`]
    return (await runCommandInProcess([...args, ...connection, '--command-timeout=80s'])).code
  }
  const putAs = async (user: string, key: string): Promise<number | null> => runAs(user, 'put', key, 'value')
  // The exit codes of a put.
  const allowed = 0
  const denied = 1

  expect(await runAs('root', 'kubernetes', 'users', '{"app": {"a/": "write"}, "all": {"": "readwrite"}}')).toBe(0)
  expect(await putAs('app', 'a/key')).toBe(allowed)
  expect(await putAs('app', 'b/key')).toBe(denied)
  expect(await putAs('all', 'a/key')).toBe(allowed)
  expect(await putAs('all', 'b/key')).toBe(allowed)

  // A second description replaces the first.
  expect(await runAs('root', 'kubernetes', 'users', '{"app": {"b/": "write"}}')).toBe(0)
  expect(await putAs('app', 'a/key')).toBe(denied)
  expect(await putAs('app', 'b/key')).toBe(allowed)
  expect(await putAs('all', 'a/key')).toBe(denied)
  expect(await putAs('all', 'b/key')).toBe(denied)

  // Stop the member before its folder is removed.
  await member.kill()
})
