import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'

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

  const ended = bench('etcd', '--etcd', process.execPath)

  const message = /^bench etcd: h2load is missing .*apt-get install nghttp2-client.*\n$/
  expect(ended).toMatchObject({ status: 1, stderr: expect.stringMatching(message) })
})

const wrong: [string[], string][] = [
  [['raft-vs-multi-paxos', '--seeds', '0'], '--seeds is 0: expected a positive integer'],
  [['raft-vs-multi-paxos', '--only', 'speed'], '--only names speed: expected one of cost, outages'],
  [
    ['etcd', '--etcd', '/nowhere/etcd'],
    '--etcd is /nowhere/etcd: there is no such file. Expected a path or one of built, debian',
  ],
  [['replicate', '--rounds', '0'], '--rounds is 0: expected a positive integer'],
  [['execution', '--only', 'prisma'], '--only names prisma: expected one of drizzle, insert, collections'],
  [['failover', '--round', '1'], "Unknown option '--round'"],
  [['capacity', '--keys', '1e12'], '--keys is 1000000000000: they need about'],
  [['scale', '--keys', '1000'], '--keys is 1000: expected more than 1000'],
  [['scale', '--keys', '1e12'], '--keys is 1000000000000: the members need about'],
  [['raft-vs-pbft', '--rows', 'c3'], '--rows is c3: rows are put c1 m1, put c64 m1'],
  [['scale', '--rows', 'puts,sun'], '--rows names sun: expected one of memory, puts'],
  [['scale', '--beside', '/nowhere/etcd'], '--beside is /nowhere/etcd: there is no such file'],
  [['chains', '--blocks', '1000,10'], '--blocks is 10: expected at least 200'],
  [['etcd', '--rounds', 'many'], '--rounds is many: expected a positive integer'],
]

test.each(wrong)('%j is rejected', (args, reason) => {
  expect(bench(...args)).toMatchObject({ status: 2, stderr: expect.stringContaining(reason) })
})
