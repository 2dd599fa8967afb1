import { Command } from 'commander'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { UsageError } from '../base/exit.ts'
import { checkEnvironment } from './environment.ts'
import { addSettings, expandBooleanFlags, yesOrNo } from './options.ts'

// Goal: a command gets the settings of the command line and of the environment; variables of other programs are
// ignored. Method: a command with three settings.

/** The options that the command receives from these arguments and variables. */
function settings(args: readonly string[], environment: Readonly<Record<string, string>>): Record<string, unknown> {
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const command = addSettings(new Command('start'), [
    { flag: '--name', argument: 'name', fallback: 'default', description: '' },
    { flag: '--base-port', argument: 'port', description: '' },
    { flag: '--insecure-peers', description: '' },
  ]).exitOverride()
  checkEnvironment(environment, command)
  return command.parse(expandBooleanFlags(args, command), { from: 'user' }).opts()
}

describe('the environment', () => {
  test('variables that Kubernetes sets for a service named synod-… are ignored', () => {
    const links = {
      SYNOD_CLIENT_SERVICE_HOST: '10.0.0.7',
      SYNOD_CLIENT_SERVICE_PORT: '2379',
      SYNOD_CLIENT_SERVICE_PORT_CLIENT: '2379',
      SYNOD_CLIENT_PORT: 'tcp://10.0.0.7:2379',
      SYNOD_CLIENT_PORT_2379_TCP: 'tcp://10.0.0.7:2379',
      SYNOD_CLIENT_PORT_2379_TCP_PROTO: 'tcp',
      SYNOD_CLIENT_PORT_2379_TCP_PORT: '2379',
      SYNOD_CLIENT_PORT_2379_TCP_ADDR: '10.0.0.7',
      // This belongs to a service named synod-base, but has the name of a setting.
      SYNOD_BASE_PORT: 'tcp://10.0.0.8:2379',
    }

    expect(settings([], links)).toEqual({ name: 'default' })
  })

  test('similar variables that are mistakes are rejected', () => {
    // Kubernetes would have written tcp://host:port.
    expect(() => settings([], { SYNOD_CLIENT_PORT: '2379' })).toThrow(UsageError)
  })

  test('an empty variable sets nothing', () => {
    expect(settings([], { SYNOD_NAME: '', SYNOD_INSECURE_PEERS: '' })).toEqual({ name: 'default' })
  })

  test('booleans accept the spellings of Go and YAML', () => {
    expect(settings([], { SYNOD_INSECURE_PEERS: 'True' })).toMatchObject({ insecurePeers: true })
    expect(settings([], { SYNOD_INSECURE_PEERS: 'off' })).toMatchObject({ insecurePeers: false })
    expect(() => settings([], { SYNOD_INSECURE_PEERS: 'maybe' })).toThrow('expected true or false')
    expect(yesOrNo('yes, please')).toBeUndefined()
  })
})

test('a boolean flag may have an explicit value, which overrides the environment', () => {
  const env = { SYNOD_INSECURE_PEERS: 'true' }

  expect(settings(['--insecure-peers=true'], {})).toMatchObject({ insecurePeers: true })
  expect(settings(['--insecure-peers=false'], env)).toMatchObject({ insecurePeers: false })
  expect(settings(['--insecure-peers'], { SYNOD_INSECURE_PEERS: 'false' })).toMatchObject({ insecurePeers: true })
})

test("neither a flag's value nor an argument after -- is mistaken for a boolean", () => {
  expect(settings(['--name=true'], {})).toMatchObject({ name: 'true' })

  const root = new Command().option('--prefix')
  const expanded = expandBooleanFlags(['get', '--prefix=true', '--', '--prefix=true'], root)
  expect(expanded).toEqual(['get', '--prefix', '--', '--prefix=true'])
})
