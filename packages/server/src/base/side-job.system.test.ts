import { join } from 'node:path'
import { guardedLogger } from 'synod/internal/runtime'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { silent } from '../../test/fixtures/one-node.ts'
import { temporaryFolder } from '../../test/fixtures/processes.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'
import { ClusterReport } from '../observe/console/cluster-report.ts'
import { RequestRates } from '../observe/console/request-rates.ts'
import { RecentLoad } from '../etcd/load/recent-load.ts'
import { TopTable } from '../etcd/load/top-table.ts'
import { LocalMember } from '../etcd/local-member.ts'
import { LeaderLog } from '../observe/leader-log.ts'
import { Exposition } from '../observe/metrics/exposition.ts'
import { AuditFile } from '../observe/request-log/audit-file.ts'

// Goal: an exception in a side job, which is work that only observes a member, is reported, and the member keeps
// serving. Method: make parts of a real member throw.
//
// `node` is one real member in this process, and `node.complaints` has the warnings and errors that it has logged.

const folder = temporaryFolder()
const node = new RealNode({ auditLogFile: join(folder.path, 'audit'), auditLogReads: true })
beforeAll(async () => void (await node.start()))
afterEach(() => void vi.restoreAllMocks())
afterAll(async () => {
  await node.stop()
  folder[Symbol.dispose]()
})

function bug(): never {
  throw new Error('a bug')
}

const post = async (path: string, body = '{}'): ReturnType<typeof askHttp> => askHttp(node.port, 'POST', path, body)

test('requests succeed while side jobs throw, and each job reports its error', async () => {
  const methodsByJob = {
    'the audit log': vi.spyOn(AuditFile.prototype, 'append'),
    'load sampling': vi.spyOn(RecentLoad.prototype, 'add'),
    'the event log': vi.spyOn(LeaderLog.prototype, 'check'),
    'the console': vi.spyOn(RequestRates.prototype, 'record'),
  }
  for (const method of Object.values(methodsByJob)) method.mockImplementation(bug)

  // Three requests: a valid put, an invalid one, and a stream. Each fails to get its audit record.
  expect((await post('/v3/kv/put', '{"key":"aw=="}')).status).toBe(200)
  expect((await post('/v3/kv/put')).text).toContain('key is not provided')
  expect((await post('/v3/maintenance/snapshot')).text).toContain('"blob"')

  for (const job of Object.keys(methodsByJob))
    await expect.poll(() => node.complaints.join()).toContain(`internal error in ${job}`)
  expect((await askHttp(node.port, 'GET', '/metrics')).text).toContain('\nsynod_audit_write_failures_total 3\n')
})

test.for([
  { path: '/console/', spyOnUsedMethod: () => vi.spyOn(ClusterReport.prototype, 'hosts') },
  { path: '/health', spyOnUsedMethod: () => vi.spyOn(LocalMember.prototype, 'alarms') },
  { path: '/readyz', spyOnUsedMethod: () => vi.spyOn(LocalMember.prototype, 'alarms') },
  { path: '/metrics', spyOnUsedMethod: () => vi.spyOn(Exposition.prototype, 'text') },
])('an exception in $path fails only that request, and is logged', async ({ path, spyOnUsedMethod }) => {
  node.complaints.length = 0
  spyOnUsedMethod().mockImplementation(bug)

  expect((await askHttp(node.port, 'GET', path)).status).toBe(500)
  expect(node.complaints.join()).toMatch(/a handler failed|cannot collect the metrics/)
})

test('an exception while keys are counted fails only the load report', async () => {
  // With `stored`, the load report counts the stored keys, and uses a `TopTable` to rank the results.
  vi.spyOn(TopTable.prototype, 'heaviest').mockImplementationOnce(bug)
  expect((await post('/v3/maintenance/load', '{"stored":true}')).text).toContain('in the load report: a bug')
})

// The logger can fail too, so `guardedLogger` reports its first failure as a warning of the process, and no later one.
test.for([
  { failure: 'throws', info: bug },
  { failure: 'rejects', info: (): unknown => Promise.reject(new Error('a bug')) },
])('a logger that $failure causes a process warning', async ({ info }) => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const log = guardedLogger({ ...silent, info })

  for (const message of ['first', 'second']) log.info(message)
  // Let the rejections be handled.
  await Promise.resolve()

  expect(warn.mock.calls).toEqual([[expect.stringContaining('"first"'), { detail: expect.stringContaining('a bug') }]])
})
