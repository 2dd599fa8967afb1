import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { cellsOf, realMember } from '../../../test/fixtures/top/top-output.ts'

// Which members `synod top` reports on, and how it names them. `startedNode` gives a server with the real API, but with
// a fake replica in place of a cluster. `realMember` starts the real one-member cluster of m1, and returns a function
// that runs a command against it.

test('counts a member once, and fails if a member is missing', async () => {
  const { url } = await startedNode()
  const stopped = await startedNode()
  const stoppedUrl = stopped.url
  await stopped.stop()

  const { code, stdout, stderr } = await runCommandInProcess(['top', '--endpoints', [stoppedUrl, url, url].join()])

  expect(stdout).toMatch(/^Load on 1 member [^]*No keys are stored/)
  expect(stderr).toContain(`a member's load is not included: ${stoppedUrl}`)
  expect(code).toBe(1)
})

test('shows which member carries the load', async () => {
  const idle = await startedNode()
  // Another token gives this member another ID. Otherwise both would count as one member.
  const busy = await startedNode({ initialClusterToken: 'other' })
  const client = new EtcdClient(busy.port)
  onTestFinished(() => client.close())
  const watch = client.stream('Watch/Watch')
  watch.send({ createRequest: { key: btoa('a') } })
  await watch.next()

  const { stdout } = await runCommandInProcess(['top', '--endpoints', `${idle.url},${busy.url}`])

  // Compare the first and the last column of the table of members.
  const [, membersTable] = stdout.split('\n\n')
  expect(cellsOf(membersTable).map((row) => `${row[0]} ${row.at(-1)}`)).toEqual([
    'MEMBER WATCHES',
    ...[`${idle.url} 0`, `${busy.url} 1`].toSorted(),
  ])
})

test('with --cluster, a member is shown by its name', async () => {
  const { synod } = await realMember()

  expect(JSON.parse((await synod('top --cluster --json')).stdout)).toMatchObject({
    byMember: [{ member: 'm1', watches: 0 }],
  })
})

test('a member refuses a period that it does not keep', async () => {
  const client = new EtcdClient((await startedNode()).port)
  onTestFinished(() => client.close())

  expect(await client.call('Maintenance/Load', { seconds: 61 })).toMatchObject({
    error: { code: grpcCodes.invalidArgument, message: expect.stringContaining('at most 60 seconds') },
  })
})
