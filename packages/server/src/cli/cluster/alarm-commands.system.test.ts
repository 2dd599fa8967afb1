import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'

// Goal: an operator can list and clear alarms. Method: run the commands against a node with two alarms.
//
// `OneNode` gives a server with the real API, but with a fake replica in place of a cluster.

test('alarms are listed and disarmed as with etcdctl', async () => {
  const node = await new OneNode().start()
  onTestFinished(() => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const endpoints = ['--endpoints', node.url]
  expect(await runCommandInProcess(['alarm', 'list', ...endpoints])).toEqual({ code: 0, stdout: '', stderr: '' })

  // Raise two alarms. The first has the largest possible member ID.
  await client.call('Maintenance/Alarm', { action: 'ACTIVATE', memberID: '18446744073709551615', alarm: 'CORRUPT' })
  await client.call('Maintenance/Alarm', { action: 'ACTIVATE', memberID: '5', alarm: 'NOSPACE' })

  const both = 'memberID:5 alarm:NOSPACE\nmemberID:18446744073709551615 alarm:CORRUPT\n'
  expect(await runCommandInProcess(['alarm', 'list', ...endpoints])).toMatchObject({ code: 0, stdout: both })
  expect(JSON.parse((await runCommandInProcess(['alarm', 'list', '--json', ...endpoints])).stdout)).toEqual({
    alarms: [
      { member: '0000000000000005', alarm: 'NOSPACE' },
      { member: 'ffffffffffffffff', alarm: 'CORRUPT' },
    ],
  })
  const { stdout } = await runCommandInProcess(['status', ...endpoints])
  expect(stdout).toContain('memberID:5 alarm:NOSPACE')

  // Writes fail until the alarms are cleared.
  expect(await runCommandInProcess(['put', 'a', 'b', ...endpoints])).toMatchObject({ code: 1 })
  expect(await runCommandInProcess(['alarm', 'disarm', ...endpoints])).toMatchObject({ code: 0, stdout: both })
  expect(await runCommandInProcess(['alarm', 'disarm', ...endpoints])).toMatchObject({ code: 0, stdout: '' })
  expect(await runCommandInProcess(['put', 'a', 'b', ...endpoints])).toMatchObject({ code: 0 })
})
