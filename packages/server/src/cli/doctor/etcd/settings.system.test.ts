import { join } from 'node:path'
import { expect, test } from 'vitest'
import { etcdDirectory, folderWith, recorded } from '../../../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../../../test/fixtures/ports.ts'
import { runHere } from '../../../../test/fixtures/processes.ts'
import { readEtcdMembers } from '../../../snapshots/etcd-bookkeeping.ts'
import { readSnapshot } from '../../../snapshots/read-snapshot.ts'
import { estimateImport } from './import-estimate.ts'
import type { Finding } from '../finding.ts'

// Goal: before etcd is stopped, the operator learns of every setting that Synod would refuse. Method: the kinds
// of files that configure etcd.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output.

function fileWith(text: string): string {
  return join(folderWith({ file: text }), 'file')
}

/** Runs `synod doctor --etcd` on a file with this text. */
async function runDoctorOn(text: string): Promise<{ code: number | null; checks: Finding[] }> {
  const { code, stdout, stderr } = await runHere(['doctor', '--json', '--etcd', fileWith(text)])
  expect(stderr).toBe('')
  return { code, checks: (JSON.parse(stdout) as { checks: Finding[] }).checks }
}

/** A Pod manifest whose second container is etcd, with these fields. */
const pod = (container: object, volumes: object[] = []): string =>
  JSON.stringify({ kind: 'Pod', spec: { containers: [{ name: 'sidecar' }, { name: 'etcd', ...container }], volumes } })

test("a Pod's files are found on the host, and the default image's user is checked against them", async () => {
  const path = folderWith({ 'etcd.yaml': 'data-dir: /mounted\nelection-timeout: 1' })
  const container = { args: ['--config-file=/mounted/etcd.yaml'], volumeMounts: [{ name: 'a', mountPath: '/mounted' }] }
  const imageChecks = async (more: object): Promise<Finding[]> => {
    const { checks } = await runDoctorOn(pod({ ...container, ...more }, [{ name: 'a', hostPath: { path } }]))
    return checks.filter(({ check }) => check === 'image')
  }

  // The image runs as user 65532, who may not use the test's folder.
  expect(await imageChecks({})).toMatchObject([
    { found: expect.stringContaining(`65532, and would fail to open ${path}`) },
  ])
  expect(await imageChecks({ securityContext: { runAsUser: 0 } })).toEqual([])
})

test("the capacity follows the unit's memory limit", async () => {
  const port = await freePorts(2)
  const urls = `--listen-client-urls=http://127.0.0.1:${port} --initial-advertise-peer-urls=http://127.0.0.1:${port + 1}`

  const { checks } = await runDoctorOn(
    `[Service]\nMemoryMax=300M\nExecStart=etcd --data-dir=${folderWith({})} ${urls}\n`,
  )

  // The capacity is a third of the memory.
  expect(checks.find(({ check }) => check === 'memory')?.found).toMatch(/^capacity for 100.0 MiB .*on this machine$/)
})

test('an import that would not fit the quota or the memory is a problem', async () => {
  // The database of a real etcd 3.7 that was killed, with an empty write-ahead log.
  const directory = etcdDirectory(recorded('3.7-killed.db'), new Uint8Array(0))
  const options = { skipHashCheck: true, bumpRevision: 0, markCompacted: false }
  const { sizeBytes } = (await readSnapshot(join(directory, 'member/snap/db'), options)).machine.store
  // The quota and the memory are given as multiples of the data's size.
  const statusWith = ({ quota, memory }: { quota: number; memory: number }): string | undefined =>
    estimateImport(directory, quota * sizeBytes, { heapBytes: Infinity, machineBytes: memory * sizeBytes })[0]?.status

  expect([1, 1.1, 2].map((quota) => statusWith({ quota, memory: Infinity }))).toEqual(['problem', 'warning', 'ok'])
  expect(statusWith({ quota: 2, memory: 2 })).toBe('problem')
})

test.each([
  ['a manifest', pod({ command: ['etcd', '--heartbeat-interval', 'soon', '--discovery-srv=example.test'] })],
  ['an environment file', 'ETCD_HEARTBEAT_INTERVAL=soon\nETCD_DISCOVERY_SRV=example.test\n'],
  ['a variable with flags', 'DAEMON_ARGS="--heartbeat-interval soon\n  --discovery-srv=example.test"\n'],
  ['a unit', '[Service]\nExecStart=etcd --heartbeat-interval soon \\\n  --discovery-srv=example.test\n'],
  ['a configuration file', 'heartbeat-interval: soon\ndiscovery-srv: example.test\n'],
])('every refused setting in %s is reported', async (_, text) => {
  const { code, checks } = await runDoctorOn(text)

  expect(code).toBe(1)
  expect(checks.map(({ found }) => found).join()).toMatch(/heartbeat.interval.*soon.*discovery-srv/is)
})

test("etcd's data is not a problem, and the import is printed", async () => {
  // An empty database and an empty write-ahead log: etcd's members cannot be read from them.
  const directory = etcdDirectory(new Uint8Array(0), new Uint8Array(0))
  const port = await freePorts(2)
  const peer = `http://127.0.0.1:${port + 1}`

  // An empty variable, such as the last one, is accepted too.
  const { checks } = await runDoctorOn(
    `ETCD_NAME=a\nETCD_DATA_DIR=${directory}\nETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:${port}\n` +
      `ETCD_LISTEN_PEER_URLS=${peer}\nETCD_INITIAL_ADVERTISE_PEER_URLS=${peer}\nETCD_CERT_FILE=\n`,
  )

  // The checks of the disk are left out, because they depend on the machine that runs the test.
  expect(checks.filter(({ check, status }) => status === 'problem' && !check.startsWith('disk'))).toEqual([])
  expect(checks.find(({ check }) => check === 'data')?.advice).toMatch(
    new RegExp(`snapshot restore ${directory} .*--name=a .*--initial-cluster-token=etcd-cluster`),
  )
  expect(checks.find(({ check }) => check === 'members')).toMatchObject({
    status: 'warning',
    advice: expect.stringContaining('must name all current members'),
  })
})

test("the import names the members in etcd's data if --initial-cluster is outdated", async () => {
  const directory = etcdDirectory(recorded('3.7-killed.db'), new Uint8Array(0))
  const [member] = readEtcdMembers(directory)
  const port = await freePorts(2)
  const peer = `http://127.0.0.1:${port + 1}`
  // Returns the finding about the members, and then that about the data, whose advice has the command for the import.
  // `others` is appended to --initial-cluster.
  const checksWith = async (others: string): Promise<Finding[]> => {
    const { checks } = await runDoctorOn(
      `ETCD_NAME=${member?.name}\nETCD_DATA_DIR=${directory}\nETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:${port}\n` +
        `ETCD_LISTEN_PEER_URLS=${peer}\nETCD_INITIAL_CLUSTER=${member?.name}=${peer}${others}\n`,
    )
    return checks.filter(({ check }) => check === 'members' || check === 'data')
  }

  expect(await checksWith('')).toMatchObject([{ status: 'ok' }, { advice: expect.stringContaining(peer) }])
  expect(await checksWith(`,removed=http://127.0.0.1:${port + 2}`)).toMatchObject([
    { status: 'warning', found: expect.stringContaining(`etcd's members are ${member?.name}, but`) },
    { advice: expect.stringContaining(`--initial-cluster=${member?.name}=${member?.peerUrls[0]} `) },
  ])
})

test.each([
  ['kind: StatefulSet', 'is not a Pod'],
  [pod({ command: ['sh', '-c', 'etcd'] }), 'does not run etcd directly'],
  ['[Service]\nExecStart=/bin/sh -c etcd\n', 'does not run etcd directly'],
  ['some text', 'is not a systemd unit, a Pod manifest'],
  ['kind: *missing', 'Unresolved alias'],
])('the file %j is rejected', async (text, message) => {
  expect(await runHere(['doctor', '--etcd', fileWith(text)])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  })
})

test('a flag beside --etcd is not silently ignored', async () => {
  expect(await runHere(['doctor', '--etcd', 'etcd.yaml', '--name', 'a'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('set --name there'),
  })
})
