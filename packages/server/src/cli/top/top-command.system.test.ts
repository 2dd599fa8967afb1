import { expect, test, vi } from 'vitest'
import { cellsOf, realMember } from '../../../test/fixtures/top/top-output.ts'

// `synod top` shows an operator who causes the load on a real member. `realMember` starts one, and gives a gRPC
// `client`, and `synod`, which runs a command line against that member and returns its exit code and output.

test('shows who lists all keys, the open watches and their traffic, and the stored bytes', async () => {
  const { synod, client } = await realMember()

  // Cause three kinds of load: a watch, one put that it reports, and five listings. "0" is the character after "/", so
  // the watch covers the prefix app/blobs/.
  const watch = client.stream('Watch/Watch')
  watch.send({ createRequest: { key: btoa('app/blobs/'), rangeEnd: btoa('app/blobs0') } })
  await watch.next()
  // The key and its value together have exactly 10 KiB.
  const key = 'app/blobs/1'
  await synod(`put ${key} ${'x'.repeat(10 * 1024 - key.length)}`)
  await watch.next()
  // A range from a zero byte to a zero byte lists all keys.
  for (let i = 0; i < 5; i++) await client.call('KV/Range', { key: btoa('\0'), rangeEnd: btoa('\0') })

  const { code, stdout } = await synod('top --sort bytes --seconds 60 --limit 3')

  // Blank lines separate the tables. The first lists the sources of load, and the last the stored bytes by prefix.
  const [heading, sources, ...others] = stdout.trimEnd().split('\n\n')
  expect(heading).toMatch(/^Load on 1 member in the last \d+ s \(--cluster asks all members\)\n.*open watches: 1$/)
  // The rates vary, so their columns are left out of the comparison.
  const firstRateColumn = 4
  const rateColumnCount = 4
  const withoutRates = cellsOf(sources).map((row) => row.toSpliced(firstRateColumn, rateColumnCount).join())
  expect(withoutRates).toEqual([
    'CLIENT,USER,METHOD,PREFIX,WATCHES',
    '127.0.0.1,-,KV/Range,(all keys),0',
    '127.0.0.1,-,Watch/Watch,app/blobs/,1',
    '127.0.0.1,-,KV/Put,app/blobs/,0',
  ])
  const firstColumnTitles = others.map((table) => table.split(' ')[0])
  expect(firstColumnTitles).toEqual(['CLIENT', 'METHOD', 'PREFIX', 'PREFIX'])
  expect(others.at(-1)).toBe('PREFIX      KEYS  STORED AT REVISION 2\napp/blobs/  1     10.0 KiB')
  expect(code).toBe(0)

  // A cancelled watch is no longer counted.
  watch.cancel()
  const closed = async (): Promise<void> => expect((await synod('top')).stdout).toContain('open watches: 0')
  await vi.waitFor(closed, { timeout: 30_000 })
})

test('needs the root role, and names the user whose requests fail', async () => {
  const { synod } = await realMember()
  for (const line of ['user add root:pw', 'user add app:pw', 'user grant-role root root', 'auth enable'])
    expect(await synod(line)).toMatchObject({ code: 0 })
  // This fails, because app has no permissions.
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
