import { expect, onTestFinished, test, vi } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { runHere } from '../../../test/fixtures/processes.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { decode, encode } from '../../proto/codec.ts'
import { clusterLoad } from './cluster-load.ts'

// Goal: an operator sees who causes the load. Method: run the command against a real member.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `startedNode` gives a server
// with the real API, but with a fake replica in place of a cluster. A low `bcryptCost` makes logins fast.

async function realMember(): Promise<{ synod: (line: string) => ReturnType<typeof runHere>; client: EtcdClient }> {
  const node = await new RealNode({ bcryptCost: 4 }).start()
  const client = new EtcdClient(Number(new URL(node.url).port))
  onTestFinished(async () => {
    client.close()
    await node.stop()
  })
  return { synod: async (line) => runHere([...line.split(' '), '--endpoints', node.url]), client }
}

test('shows who lists all keys, the open watches and their traffic, and the stored bytes', async () => {
  const { synod, client } = await realMember()
  const watch = client.stream('Watch/Watch')
  watch.send({ createRequest: { key: btoa('app/blobs/'), rangeEnd: btoa('app/blobs0') } })
  await watch.next()
  // With its key of 11 bytes, this is exactly 10 KiB.
  await synod(`put app/blobs/1 ${'x'.repeat(10_229)}`)
  await watch.next()
  // A range from a zero byte to a zero byte lists all keys.
  for (let i = 0; i < 5; i++) await client.call('KV/Range', { key: btoa('\0'), rangeEnd: btoa('\0') })

  const { code, stdout } = await synod('top --sort bytes --seconds 60 --limit 3')

  // Blank lines separate the tables. The four columns of rates vary, so they are left out of the comparison.
  const [heading, sources = '', ...others] = stdout.trimEnd().split('\n\n')
  expect(heading).toMatch(/^Load on 1 member in the last \d+ s \(--cluster asks all members\)\n.*open watches: 1$/)
  expect(sources.split('\n').map((line) => line.split(/ {2,}/).toSpliced(4, 4).join())).toEqual([
    'CLIENT,USER,METHOD,PREFIX,WATCHES',
    '127.0.0.1,-,KV/Range,(all keys),0',
    '127.0.0.1,-,Watch/Watch,app/blobs/,1',
    '127.0.0.1,-,KV/Put,app/blobs/,0',
  ])
  expect(others.map((text) => text.split(' ')[0])).toEqual(['CLIENT', 'METHOD', 'PREFIX', 'PREFIX'])
  expect(others.at(-1)).toBe('PREFIX      KEYS  STORED AT REVISION 2\napp/blobs/  1     10.0 KiB')
  expect(code).toBe(0)

  watch.cancel()
  const closed = async (): Promise<void> => expect((await synod('top')).stdout).toContain('open watches: 0')
  await vi.waitFor(closed, { timeout: 30_000 })
})

test('needs the root role, and names the user whose requests fail', async () => {
  const { synod } = await realMember()
  for (const line of ['user add root:pw', 'user add app:pw', 'user grant-role root root', 'auth enable'])
    expect(await synod(line)).toMatchObject({ code: 0 })
  await synod('del secrets/ --prefix --user app:pw')

  expect(await synod('top')).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('log in') })
  expect(await synod('top --user app:pw')).toMatchObject({ code: 1, stderr: expect.stringContaining('the root role') })

  const report: unknown = JSON.parse((await synod('top --user root:pw --json --limit 20 --seconds 60')).stdout)
  const deletion = { client: '127.0.0.1', user: 'app', method: 'KV/DeleteRange', prefix: 'secrets/', watches: 0 }
  const errorsPerSecond = expect.toSatisfy((rate: number) => rate > 0)
  expect(report).toMatchObject({
    members: 1,
    sources: expect.arrayContaining([expect.objectContaining({ ...deletion, errorsPerSecond })]),
    users: expect.arrayContaining([expect.objectContaining({ user: 'app' })]),
    stored: [],
  })
})

test('counts a member once, and fails if a member is missing', async () => {
  const { url } = await startedNode()
  const stopped = await startedNode()
  const stoppedUrl = stopped.url
  await stopped.stop()

  const { code, stdout, stderr } = await runHere(['top', '--endpoints', [stoppedUrl, url, url].join()])

  expect(stdout).toMatch(/^Load on 1 member [^]*No keys are stored/)
  expect(stderr).toContain(`a member's load is not included: ${stoppedUrl}`)
  expect(code).toBe(1)
})

test('shows which member carries the load', async () => {
  const idle = await startedNode()
  const busy = await startedNode({ initialClusterToken: 'other' })
  const client = new EtcdClient(busy.port)
  onTestFinished(() => client.close())
  const watch = client.stream('Watch/Watch')
  watch.send({ createRequest: { key: btoa('a') } })
  await watch.next()

  const { stdout } = await runHere(['top', '--endpoints', `${idle.url},${busy.url}`])

  // Compare the first and the last column of the table of members.
  const rows = stdout.split('\n\n')[1]?.split('\n') ?? []
  expect(rows.map((line) => line.replace(/ .* /, ' '))).toEqual([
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

  const invalidArgument = 3
  expect(await client.call('Maintenance/Load', { seconds: 61 })).toMatchObject({
    error: { code: invalidArgument, message: expect.stringContaining('at most 60 seconds') },
  })
})

test("adds up the members' rates, and ranks a row by its largest share", () => {
  const clients = [
    { client: 'average', requests: 400, bytes: 1000 },
    { client: 'frequent', requests: 590, bytes: 1000 },
    { client: 'large', requests: 10, bytes: 8000 },
  ]
  // Two members report the same counts, one for 10 s and one for 5 s. So each rate is 0.1 + 0.2 of its count.
  const reports = [10_000, 5000].map((milliseconds) =>
    decode('LoadResponse', encode('LoadResponse', { milliseconds, clients, total: { requests: 1000, bytes: 10_000 } })),
  )

  // The arguments are the column to sort by, and the number of rows. "large" has 80 % of the bytes, and "frequent" 59 %
  // of the requests.
  expect(clusterLoad(reports, undefined, 2).rows('clients')).toMatchObject([
    { client: 'large', requests: 3, bytes: 2400 },
    { client: 'frequent', requests: 177, bytes: 300 },
  ])
  expect(clusterLoad(reports, 'requests', 1).rows('clients')).toMatchObject([{ client: 'frequent' }])
})
