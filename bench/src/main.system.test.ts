import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runBench } from './benches.ts'

/** `npm run bench -- …`, without npm. */
function bench(...args: readonly string[]): { status: number | null; stdout: string; stderr: string } {
  const program = join(import.meta.dirname, 'main.ts')
  return spawnSync(process.execPath, ['-C', '@synod/source', program, ...args], { encoding: 'utf8' })
}

test('a benchmark is selected by name, and an unknown name prints the list', () => {
  expect(bench('nothing')).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/unknown benchmark nothing\n.*raft-vs-/s),
  })
  expect(bench('--help')).toMatchObject({ status: 0, stdout: expect.stringContaining('etcd') })
  expect(bench('simulator', '--help')).toMatchObject({ status: 0, stdout: expect.stringContaining('no options') })
  expect(bench('simulator', '--fast')).toMatchObject({ status: 2, stderr: expect.stringContaining('has no options') })
})

test('a missing h2load is reported with the package that has it', () => {
  vi.stubEnv('PATH', '')
  onTestFinished(() => void vi.unstubAllEnvs())

  // Any existing file will do for etcd, since the benchmark fails before it starts a server.
  const ended = bench('etcd', '--etcd', process.execPath)

  const message = /^bench etcd: h2load is missing .*apt-get install nghttp2-client.*\n$/
  expect(ended).toMatchObject({ status: 1, stderr: expect.stringMatching(message) })
})

test.each([
  { line: 'raft-vs-multi-paxos --seeds 0', reason: '--seeds is 0: expected a positive integer' },
  { line: 'raft-vs-multi-paxos --only speed', reason: '--only names speed: expected one of cost, outages' },
  {
    line: 'etcd --etcd /nowhere/etcd',
    reason: '--etcd is /nowhere/etcd: there is no such file. Expected a path or one of built, debian',
  },
  { line: 'replicate --rounds 0', reason: '--rounds is 0: expected a positive integer' },
  { line: 'execution --only prisma', reason: '--only names prisma: expected one of drizzle, insert, collections' },
  { line: 'libsql --rows delete', reason: '--rows names delete: expected one of transaction-leader' },
  { line: 'url --against /nowhere', reason: '--against: /nowhere/packages/synod/src/api/libsql.ts is missing' },
  { line: 'dqlite --profile profiles', reason: "--profile: dqlite's members are not Node.js processes" },
  { line: 'real-size --only vacuum', reason: '--only names vacuum: expected one of reports, read-transaction' },
  { line: 'failover --round 1', reason: "Unknown option '--round'" },
  { line: 'capacity --keys 1e12', reason: '--keys is 1000000000000: they need about' },
  { line: 'scale --keys 1000', reason: '--keys is 1000: expected more than 1000' },
  { line: 'scale --keys 1e12', reason: '--keys is 1000000000000: the members need about' },
  { line: 'raft-vs-pbft --rows c3', reason: '--rows is c3: rows are put c1 m1, put c64 m1' },
  { line: 'scale --rows puts,sun', reason: '--rows names sun: expected one of memory, puts' },
  { line: 'scale --beside /nowhere/etcd', reason: '--beside is /nowhere/etcd: there is no such file' },
  { line: 'chains --blocks 1000,10', reason: '--blocks is 10: expected at least 200' },
  { line: 'etcd --rounds many', reason: '--rounds is many: expected a positive integer' },
])('$line is rejected', async ({ line, reason }) => {
  // This runs in the test's process, because a new one would spend most of its time on loading the benchmark.
  using printError = vi.spyOn(process.stderr, 'write').mockReturnValue(true)

  const status = await runBench(line.split(' '))

  expect(status).toBe(2)
  expect(printError).toHaveBeenCalledWith(expect.stringContaining(reason))
})
