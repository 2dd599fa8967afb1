import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority, writePair } from '../../../test/fixtures/certificates.ts'
import { despiteSpawns, freePorts } from '../../../test/fixtures/ports.ts'
import { main, runHere, Running, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { takeEtcdFlags } from '../../config/etcd-flags.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { etcdOptions } from './etcd.ts'
import { checkLogOutputs } from './log-outputs.ts'
import { createLogger } from './logging.ts'

// Goal: a command line and an environment that were written for etcd mean the same here. Method: compare the resulting
// settings, and start kubeadm's command line through a link.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `said` waits until the output
// of a process matches.

/** The settings that `synod etcd` derives from a command line and an environment. */
async function settings(line: string, environment: Readonly<Record<string, string>> = {}): Promise<StartOptions> {
  return etcdOptions(line.split(' ').filter(Boolean), environment, async (command) => {
    command.setOptionValue('ignored', takeEtcdFlags(command))
  })
}

test("the defaults are etcd's", async () => {
  const expected = { dataDir: 'a.etcd', initialClusterToken: 'etcd-cluster', logFormat: 'json', ignored: [] }
  expect(await settings('--name a')).toMatchObject(expected)
})

test('--version and -h work as in etcd', async () => {
  expect((await runHere(['etcd', '--version'])).stdout).toMatch(/^etcd Version: 3\.\d+\.\d+\nSynod Version: /)
  expect(await runHere(['etcd', '-h'])).toMatchObject({ code: 0, stdout: expect.stringContaining('ETCD_*') })
})

test("flags follow Go's rules", async () => {
  // One dash is enough, and the last of two values counts. An empty value or 0 selects the default. A value may begin
  // with a dash, as the token `-t` does. Synod has no log level `fatal`, and uses `error` in its place.
  const found = await settings(
    '-name a -client-cert-auth --force-new-cluster=false --cert-file=x --cert-file= --pre-vote -log-level=fatal ' +
      '--snapshot-count 0 --initial-cluster-token -t --max-wals 5',
  )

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

  // The error shows that the name comes from the file, and not from the flag.
  using folder = temporaryFolder()
  const file = join(folder.path, 'etcd.yaml')
  writeFileSync(file, 'name: "a/b"')
  const { stderr } = await runHere(['etcd', '--name=a'], { ETCD_CONFIG_FILE: file })
  expect(stderr).toMatch(/^synod: --name: "a\/b"/)
})

test("the log has etcd's fields, and is appended to every file once", async () => {
  using folder = temporaryFolder()
  const first = join(folder.path, '1')
  const second = join(folder.path, '2')

  const json = createLogger('info', 'json', { outputs: `${first},${second},${first}`, asEtcd: true })
  json.warn('late', { by: 2 })
  const line = /^\{"level":"warn","ts":"\d{4}-[^"]+Z","caller":"synod","pid":\d+,"by":2,"msg":"late"\}\n$/
  for (const file of [first, second]) await expect.poll(() => readFileSync(file, 'utf8')).toMatch(line)

  createLogger('info', 'text', { outputs: first, asEtcd: true }).info('again')
  await expect.poll(() => readFileSync(first, 'utf8')).toMatch(/"late"\}\n[\d:.]+ info {2}again\n$/)

  expect(() => checkLogOutputs(join(first, 'x'))).toThrow(/^--log-outputs .* cannot be opened/)
})

/** The flags with which kubeadm starts etcd. The metrics and the probes are at `port + 2`. */
function kubeadmFlags(folder: string, port: number): string[] {
  const clients = `https://127.0.0.1:${port}`
  const peers = `https://127.0.0.1:${port + 1}`
  return `--advertise-client-urls=${clients} --cert-file=${folder}/server.crt --client-cert-auth=true
    --data-dir=${folder}/data --feature-gates=InitialCorruptCheck=true --initial-advertise-peer-urls=${peers}
    --initial-cluster=node1=${peers} --key-file=${folder}/server.key --listen-client-urls=${clients}
    --listen-metrics-urls=http://127.0.0.1:${port + 2} --listen-peer-urls=${peers} --name=node1
    --peer-cert-file=${folder}/peer.crt --peer-client-cert-auth=true --peer-key-file=${folder}/peer.key
    --peer-trusted-ca-file=${folder}/ca.crt --snapshot-count=10000 --trusted-ca-file=${folder}/ca.crt
    --watch-progress-notify-interval=5s`.split(/\s+/)
}

test("kubeadm's command line starts through a link named etcd, and passes kubeadm's probes", async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  writeFileSync(join(folder.path, 'ca.crt'), authority.pem)
  for (const file of ['server', 'peer'])
    writePair(folder.path, file, authority.issue({ name: 'node1', hosts: ['node1', 'localhost', '127.0.0.1', '::1'] }))
  const link = join(folder.path, 'etcd')
  symlinkSync(main, link)

  const port = await freePorts(3)
  const member = await despiteSpawns(async () => {
    const started = new Running(process.execPath, [link, ...kubeadmFlags(folder.path, port)])
    onTestFinished(async () => started.kill())
    await started.said(/\{"level":"info","ts":.*"msg":"ready to serve client requests"\}/)
    return started
  })

  expect(member.stderr).not.toContain('has no effect')
  const probes = ['livez', 'readyz', 'health?exclude=NOSPACE&serializable=true']
  for (const path of probes) expect((await fetch(`http://127.0.0.1:${port + 2}/${path}`)).status).toBe(200)

  member.signal('SIGTERM')
  expect((await member.ended()).code).toBe(0)
})
