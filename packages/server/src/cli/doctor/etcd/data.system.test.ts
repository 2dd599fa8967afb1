import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runDoctorOn } from '../../../../test/fixtures/doctor/etcd-settings-file.ts'
import { etcdDirectory, recorded } from '../../../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../../../test/fixtures/ports.ts'
import { readEtcdMembers } from '../../../snapshots/etcd-bookkeeping.ts'
import { readSnapshot } from '../../../snapshots/read-snapshot.ts'
import { estimateImport } from './import-estimate.ts'
import type { Finding } from '../finding.ts'

// `synod doctor --etcd FILE` says whether etcd's data will fit in Synod, and how to import it. `runDoctorOn` runs it on
// a file with the given text, and returns its findings (`checks`). `etcdDirectory` makes an etcd data directory from a
// database and a write-ahead log.

test('an import that would not fit the quota or the memory is a problem', async () => {
  // The database of a real etcd 3.7 that was killed, with an empty write-ahead log.
  const directory = etcdDirectory(recorded('3.7-killed.db'), new Uint8Array(0))
  const options = { skipHashCheck: true, bumpRevision: 0 }
  const { sizeBytes } = (await readSnapshot(join(directory, 'member/snap/db'), options)).machine.store
  // The quota and the memory are given as multiples of the data's size. The first finding says whether the data fits.
  const statusWith = ({ quota, memory }: { quota: number; memory: number }): string | undefined =>
    estimateImport(directory, quota * sizeBytes, { heapBytes: Infinity, machineBytes: memory * sizeBytes })[0]?.status

  // A full quota is a problem, and one that is at least 80% full gets a warning.
  expect(statusWith({ quota: 1, memory: Infinity })).toBe('problem')
  expect(statusWith({ quota: 1.1, memory: Infinity })).toBe('warning')
  expect(statusWith({ quota: 2, memory: Infinity })).toBe('ok')
  // A member needs memory for three times its data.
  expect(statusWith({ quota: 2, memory: 2 })).toBe('problem')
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
  const onlyMember = `${member?.name}=${peer}`
  // The advice of the check `data` has the command for the import.
  const checksWith = async (initialCluster: string): Promise<Finding[]> => {
    const { checks } = await runDoctorOn(
      `ETCD_NAME=${member?.name}\nETCD_DATA_DIR=${directory}\nETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:${port}\n` +
        `ETCD_LISTEN_PEER_URLS=${peer}\nETCD_INITIAL_CLUSTER=${initialCluster}\n`,
    )
    return checks.filter(({ check }) => check === 'members' || check === 'data')
  }

  const current = await checksWith(onlyMember)
  expect(current).toMatchObject([
    { check: 'members', status: 'ok' },
    { check: 'data', advice: expect.stringContaining(peer) },
  ])

  const outdated = await checksWith(`${onlyMember},removed=http://127.0.0.1:${port + 2}`)
  expect(outdated).toMatchObject([
    { check: 'members', status: 'warning', found: expect.stringContaining(`etcd's members are ${member?.name}, but`) },
    { check: 'data', advice: expect.stringContaining(`--initial-cluster=${member?.name}=${member?.peerUrls[0]} `) },
  ])
})
