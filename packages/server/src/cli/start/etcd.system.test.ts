import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { runCommandInProcess, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { takeEtcdFlags } from '../../config/etcd/apply-etcd-flags.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { etcdOptions } from './etcd.ts'

// A command line and an environment that were written for etcd give the same settings under `synod etcd`. No member is
// started.

/** The settings that `synod etcd` derives from a command line and an environment. `ignored` lists its warnings. */
async function settings(line: string, environment: Readonly<Record<string, string>> = {}): Promise<StartOptions> {
  // In the real command, this step also reads the configuration file.
  const applyEtcdFlags = async (command: Command): Promise<void> => {
    command.setOptionValue('ignored', takeEtcdFlags(command))
  }
  return etcdOptions(line.split(' ').filter(Boolean), environment, applyEtcdFlags)
}

test("the defaults are etcd's", async () => {
  const expected = { dataDir: 'a.etcd', initialClusterToken: 'etcd-cluster', logFormat: 'json', ignored: [] }
  expect(await settings('--name a')).toMatchObject(expected)
})

test('--version and -h work as in etcd', async () => {
  expect((await runCommandInProcess(['etcd', '--version'])).stdout).toMatch(
    /^etcd Version: 3\.\d+\.\d+\nSynod Version: /,
  )
  expect(await runCommandInProcess(['etcd', '-h'])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('ETCD_*'),
  })
})

test("flags follow Go's rules", async () => {
  const flags = [
    // One dash is enough.
    '-name a -client-cert-auth',
    // A boolean flag may have a value, or stand alone.
    '--force-new-cluster=false --pre-vote',
    // The last of two values counts. An empty value or 0 selects the default.
    '--cert-file=x --cert-file= --snapshot-count 0',
    // A value may begin with a dash.
    '--initial-cluster-token -t',
    // Synod has no log level `fatal`, and uses `error` in its place.
    '-log-level=fatal',
    // A flag that has no effect still takes its value.
    '--max-wals 5',
  ]

  const found = await settings(flags.join(' '))

  expect(found).toMatchObject({ name: 'a', clientCertAuth: true, forceNewCluster: false, logLevel: 'error' })
  expect(found).toMatchObject({ snapshotCount: 100_000, initialClusterToken: '-t' })
  expect(found.certFile).toBeUndefined()
  expect(found.ignored).toEqual([expect.stringContaining('--max-wals has no effect')])
})

test.each([
  ['grpc-proxy start', 'Synod has no proxy'],
  ['--nmae a', 'did you mean --name?'],
  ['--name', '--name needs a value'],
  ['--client-cert-auth false', '"false" is not a flag'],
  ['--client-cert-auth=maybe', 'expected true or false'],
  ['--discovery-srv a.test', 'discovery is not supported'],
])('%s is refused', async (line, reason) => {
  await expect(settings(line)).rejects.toThrow(reason)
})

test.each([
  ['ETCD_HEARTBEAT_INTERVAL', 'Expected an integer'],
  ['SYNOD_ENGINE', 'Allowed choices are raft'],
])('the error for an invalid %s names the variable', async (name, advice) => {
  await expect(settings('', { [name]: 'abc' })).rejects.toThrow(`${name} has the invalid value "abc". ${advice}`)
})

test("ETCD_* variables set etcd's flags, and SYNOD_* variables only the others", async () => {
  const found = await settings('--election-timeout 3000', {
    ETCD_NAME: 'a',
    ETCD_ELECTION_TIMEOUT: '2000',
    ETCD_CLIENT_CERT_AUTH: 'false',
    ETCD_EXPERIMENTAL_MAX_LEARNERS: '3',
    ETCD_CERT_FILE: '',
    ETCD_ROOT_PASSWORD: 'secret',
    ETCD_DATADIR: '/var/lib/etcd',
    // Kubernetes sets this variable for a service named etcd, so it must cause no warning.
    ETCD_PORT: 'tcp://10.0.0.7:2379',
    SYNOD_DATA_DIR: '/var/lib/synod',
    SYNOD_INSECURE_PEERS: 'true',
  })

  expect(found).toMatchObject({ dataDir: 'a.etcd', electionTimeout: 3000, clientCertAuth: false, maxLearners: 3 })
  expect(found.insecurePeers).toBe(true)
  expect(found.ignored).toEqual([
    'ignoring ETCD_ROOT_PASSWORD: the variable is unknown',
    'ignoring ETCD_DATADIR: the variable is unknown; did you mean ETCD_DATA_DIR?',
    expect.stringMatching(/^ignoring SYNOD_DATA_DIR: use ETCD_DATA_DIR\./),
    'ignoring ETCD_ELECTION_TIMEOUT: --election-timeout on the command line takes precedence',
  ])
})

test("a configuration file replaces etcd's flags and variables", async () => {
  const found = await settings('--name a --insecure-peers', { ETCD_CONFIG_FILE: 'f', ETCD_DATA_DIR: 'd' })

  expect(found).toMatchObject({ configFile: 'f', dataDir: 'default.etcd', insecurePeers: true })
  expect(found.ignored).toEqual([expect.stringMatching(/^ignoring ETCD_DATA_DIR, --name: --config-file/)])
})

test('the name in a configuration file takes precedence over --name', async () => {
  // The name in the file is invalid, so no member starts, and the error shows which name was used.
  using folder = temporaryFolder()
  const file = join(folder.path, 'etcd.yaml')
  writeFileSync(file, 'name: "a/b"')
  const { stderr } = await runCommandInProcess(['etcd', '--name=a'], { ETCD_CONFIG_FILE: file })
  expect(stderr).toMatch(/^synod: --name: "a\/b"/)
})
