import { afterAll, beforeAll, expect, test } from 'vitest'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { readMetrics } from '../../../test/fixtures/read-metrics.ts'
import type { Scraped } from '../../../test/fixtures/read-metrics.ts'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'
import { askHttp } from '../../../test/fixtures/ask-http.ts'

// etcd's dashboards and alerts work with Synod. Three real members run one workload (`runWorkload`), and the tests
// check their metrics, parsed as Prometheus does. The tests are in one file because the cluster is slow to start.
//
// Of a member's `Scraped` metrics, `value(name, labels)` is one sample, and `sum(name)` adds up all samples of a metric.

/** The metrics that etcd's official dashboards and alerts (its "mixin") use. */
const mixin = [
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_pending',
  'etcd_server_proposals_failed_total',
  'etcd_server_quota_backend_bytes',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_disk_backend_commit_duration_seconds_bucket',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_round_trip_time_seconds_bucket',
  'etcd_network_peer_sent_failures_total',
  'grpc_server_started_total',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds_bucket',
  'process_resident_memory_bytes',
]

/** etcd's metrics that do not apply to Synod, by reason. */
const leftOut: Readonly<Record<string, RegExp>> = {
  'the store is in memory, and does not use bbolt':
    /^etcd_(debugging_disk_backend_|disk_(backend_defrag|defrag_)|mvcc_db_open_read_transactions)/,
  'compaction frees memory in small steps between commands, so it has no pause or duration':
    /^etcd_debugging_mvcc_(db_compaction|index_compaction)_/,
  'hashes are rare, and are computed in steps': /^etcd_mvcc_hash/,
  'API version 2': /^etcd_debugging_store_/,
  'leases: synod_leases says how many there are, and calls of Lease/LeaseKeepAlive are counted like others':
    /^etcd_debugging_(lease_|server_lease_)/,
  'equal to the size of the store': /^etcd_debugging_mvcc_total_put_size_in_bytes$/,
  'grpc_server_handling_seconds has the duration of each method': /^etcd_server_(range|request)_duration_seconds$/,
  'watch streams have no send loop of their own': /^etcd_debugging_server_watch_send_loop_/,
  'feature gates are only aliases of flags': /^etcd_server_feature_enabled$/,
  'snapshots are written in pieces between other work: etcd_snap_fsync_duration_seconds has their syncs':
    /^etcd_(debugging_snap_|disk_backend_snapshot_|snap_db_)|^etcd_server_snapshot_apply_in_progress_total$/,
  'there is no proxy': /^etcd_grpc_proxy_/,
  'Synod is not written in Go': /^etcd_server_go_version$/,
  'learners promote themselves': /^etcd_server_learner_promote_/,
}

/** The name and type of each metric that a real etcd serves. */
const etcdMetrics = readFileSync(join(import.meta.dirname, '../../../testdata/etcd-api/metrics.txt'), 'utf8')
  .trim()
  .split('\n')
  .map((line) => line.split(' ') as [name: string, type: string])

let cluster: RealCluster
/** The member that the clients use; any will do. */
const clientMember = 2
/** Each member's metrics after the workload in `beforeAll`. */
let metrics: Scraped[]
/** Each member's ID, as it appears in its peers' labels. */
let ids: string[]

async function scrape(number: number): Promise<Scraped> {
  const { port } = new URL(cluster.member(number).url)
  const answer = await askHttp(Number(port), 'GET', '/metrics')
  expect(answer.contentType).toBe('text/plain; version=0.0.4; charset=utf-8; escaping=underscores')
  return readMetrics(answer.text)
}

function metricsOf(number: number): Scraped {
  const found = metrics[number - 1]
  if (found === undefined) throw new Error(`member ${number} was not asked`)
  return found
}

/** The workload's successful writes: 20 puts, a deletion and a transaction. */
const writeCount = 22
/** An empty store is at revision 1. */
const finalRevision = 1 + writeCount

/** Makes the calls that the tests count: 20 puts, one that is too large, and one or two calls of other methods. */
async function runWorkload(): Promise<void> {
  const { client, url } = cluster.member(clientMember)
  const put = (key: string, value = btoa('v')): unknown => client.call('KV/Put', { key: btoa(key), value })

  await Promise.all(Array.from({ length: 20 }, async (_, i) => put(`key-${i}`)))
  await put('large', Buffer.alloc(5000).toString('base64'))
  await client.call('KV/DeleteRange', { key: btoa('key-0') })
  await client.call('KV/Range', { key: btoa('key-1') })
  await client.call('KV/Txn', { success: [{ requestPut: { key: btoa('txn'), value: btoa('v') } }] })
  await client.raw('/etcdserverpb.KV/Nope', new Uint8Array())
  await askHttp(Number(new URL(url).port), 'POST', '/v3/kv/range', JSON.stringify({ key: btoa('key-1') }))
}

/** Whether all members have applied the workload, agree on a leader and are idle, so that their metrics are stable. */
function areSettled(members: readonly Scraped[]): boolean {
  // On a busy machine, an election may be in progress.
  const leaders = members.filter((scraped) => scraped.value('etcd_server_is_leader') === 1)
  const knowLeader = members.every((scraped) => scraped.value('etcd_server_has_leader') === 1)
  const haveApplied = members.every(
    (scraped) => scraped.value('etcd_debugging_mvcc_current_revision') === finalRevision,
  )
  // Each member has two peers.
  const haveRoundTrips = members.every((scraped) => scraped.sum('etcd_network_peer_round_trip_time_seconds_count') >= 2)
  // Members also propose operations of their own after they start.
  const areIdle = members.every((scraped) => scraped.value('etcd_server_proposals_pending') === 0)
  return leaders.length === 1 && knowLeader && haveApplied && haveRoundTrips && areIdle
}

beforeAll(async () => {
  cluster = await new RealCluster({ maxRequestBytes: 4096 }).start(3)
  ids = cluster.members.map(({ id }) => id.toString(16).padStart(16, '0'))
  await runWorkload()

  await cluster.until(async () => {
    metrics = await Promise.all([1, 2, 3].map(scrape))
    return areSettled(metrics)
  })
}, 100_000)

afterAll(async () => cluster.stop())

test('each member serves all 21 metrics of the mixin', () => {
  expect(mixin).toHaveLength(21)
  for (const number of [1, 2, 3]) {
    // A member without clients has handled no request, so it has no durations. Those are checked below.
    const missing = mixin.filter(
      (name) => metricsOf(number).samples(name).length === 0 && !name.startsWith('grpc_server_handling'),
    )
    expect(missing, `member ${number}`).toEqual([])
  }
  expect(metricsOf(clientMember).samples('grpc_server_handling_seconds_bucket').length).toBeGreaterThan(0)
})

test("labels are in alphabetical order, as on etcd's page", () => {
  const unsorted = [...metricsOf(clientMember).types.keys()]
    .filter((name) => /^(etcd|grpc)_/.test(name))
    .filter((name) => {
      const keys = Object.keys(metricsOf(clientMember).samples(name)[0]?.labels ?? {})
      return keys.join() !== keys.toSorted().join()
    })
  expect(unsorted).toEqual([])
})

test('every etcd metric is present with its type, or omitted for a listed reason', () => {
  const wrong = etcdMetrics.filter(([name, type]) => {
    const actualType = metricsOf(clientMember).types.get(name)
    const isLeftOut = Object.values(leftOut).some((pattern) => pattern.test(name))
    return isLeftOut ? actualType !== undefined : actualType !== type
  })
  expect(wrong).toEqual([])
})

test('each reason to omit metrics applies to one that etcd has', () => {
  for (const [why, pattern] of Object.entries(leftOut)) {
    const isUsed = etcdMetrics.some(([name]) => pattern.test(name))
    expect(isUsed, why).toBe(true)
  }
})

test('each metric has a help text and a type, and no line appears twice', () => {
  for (const scraped of metrics) {
    expect(scraped.problems).toEqual([])
    for (const name of scraped.types.keys()) expect(name).toMatch(/^(etcd|grpc|synod|process|nodejs|os)_[a-z\d_]+$/)
  }
})

test('each member has counted a leader change', () => {
  for (const scraped of metrics)
    expect(scraped.value('etcd_server_leader_changes_seen_total')).toBeGreaterThanOrEqual(1)
})

test('committed entries are synced and applied', () => {
  for (const scraped of metrics) {
    // Writes are batched, so the number of entries and syncs varies. The bounds only show that the numbers are sane.
    const committed = scraped.value('etcd_server_proposals_committed_total')
    expect(committed).toBeGreaterThan(4)
    expect(scraped.value('etcd_server_proposals_applied_total')).toBeLessThanOrEqual(committed)
    expect(scraped.value('etcd_server_proposals_pending')).toBe(0)
    expect(scraped.value('etcd_disk_wal_fsync_duration_seconds_count')).toBeGreaterThan(4)
    expect(scraped.value('etcd_disk_wal_fsync_duration_seconds_sum')).toBeLessThan(60)
    expect(scraped.value('etcd_disk_wal_write_bytes_total')).toBeGreaterThan(1000)
    expect(scraped.value('etcd_disk_backend_commit_duration_seconds_count')).toBeGreaterThanOrEqual(2)
  }
  expect(metricsOf(clientMember).sum('synod_batch_operations_sum')).toBeGreaterThanOrEqual(writeCount)
})

test('the cluster tolerates one failure, and each member has one condition', () => {
  for (const scraped of metrics) {
    expect(scraped.value('synod_failures_tolerated')).toBe(1)
    // The sample of a member's current condition is 1, so the sum counts the members.
    expect(scraped.sum('synod_member_condition')).toBe(3)
  }
})

test('the store counts its writes', () => {
  for (const scraped of metrics) {
    // The puts include the one in the transaction.
    expect(scraped.value('etcd_mvcc_put_total')).toBe(21)
    expect(scraped.value('etcd_mvcc_delete_total')).toBe(1)
    expect(scraped.value('etcd_debugging_mvcc_current_revision')).toBe(finalRevision)
  }
})

test("the store's size and quota, and the process's memory, are reported", () => {
  for (const scraped of metrics) {
    expect(scraped.value('etcd_mvcc_db_total_size_in_bytes')).toBeGreaterThan(100)
    const defaultQuotaBytes = 2 ** 31
    expect(scraped.value('etcd_server_quota_backend_bytes')).toBe(defaultQuotaBytes)
    expect(scraped.value('process_resident_memory_bytes')).toBeGreaterThan(2 ** 20)
  }
})

test('calls are counted by method and outcome, those over HTTP/1.1 too', () => {
  const scraped = metricsOf(clientMember)
  const handled = (method: string, code: string): number =>
    scraped.value('grpc_server_handled_total', {
      grpc_method: method,
      grpc_code: code,
      grpc_service: 'etcdserverpb.KV',
      grpc_type: 'unary',
    })

  expect(handled('Put', 'OK')).toBe(20)
  expect(handled('Put', 'InvalidArgument')).toBe(1)
  expect(handled('Compact', 'Unavailable')).toBe(0)
  // One range came over gRPC, and one over HTTP/1.1.
  expect(handled('Range', 'OK')).toBe(2)

  expect(scraped.sum('etcd_server_client_requests_total')).toBe(scraped.sum('grpc_server_started_total'))
  expect(scraped.value('grpc_server_started_total', { grpc_method: 'Put' })).toBe(21)
  expect(scraped.value('grpc_server_handling_seconds_count', { grpc_method: 'Put' })).toBe(21)
  expect(scraped.value('grpc_server_handling_seconds_sum', { grpc_method: 'Put' })).toBeGreaterThan(0)
})

test('an unknown method gets no series of its own, because clients could create any number of them', () => {
  const scraped = metricsOf(clientMember)

  const handledSeries = scraped.samples('grpc_server_handled_total')
  expect(handledSeries.filter(({ labels }) => labels['grpc_method'] === 'Nope')).toEqual([])
  expect(scraped.value('grpc_server_handled_total', { grpc_method: 'unknown', grpc_code: 'Unimplemented' })).toBe(1)
})

test('the traffic of clients is counted', () => {
  const scraped = metricsOf(clientMember)

  expect(scraped.value('etcd_network_client_grpc_received_bytes_total')).toBeGreaterThan(1000)
  expect(scraped.value('etcd_network_client_grpc_sent_bytes_total')).toBeGreaterThan(1000)
})

test('peers are labeled by their ID', () => {
  for (const number of [1, 2, 3]) {
    const others = ids.filter((_, i) => i !== number - 1)
    for (const id of others) {
      expect(metricsOf(number).value('etcd_network_known_peers', { Remote: id })).toBe(1)
      expect(metricsOf(number).value('etcd_network_active_peers', { Remote: id })).toBe(1)
      expect(metricsOf(number).value('etcd_network_peer_sent_bytes_total', { To: id })).toBeGreaterThan(0)
      expect(metricsOf(number).value('etcd_network_peer_received_bytes_total', { From: id })).toBeGreaterThan(0)
      // A round trip is measured at once, and not only with the next probe, which comes half a second later.
      const quick = { To: id, le: '0.4096' }
      expect(metricsOf(number).value('etcd_network_peer_round_trip_time_seconds_bucket', quick)).toBeGreaterThan(0)
    }
  }
})

test('sends to a stopped member fail, and without a quorum there is no leader and writes wait', async () => {
  const leader = await cluster.leader()
  const [gone = 0, other = 0] = [1, 2, 3].filter((number) => number !== leader)
  const id = ids[gone - 1] ?? ''
  const before = metricsOf(leader).value('etcd_network_peer_sent_failures_total', { To: id })

  // Stop one follower. The other tests read only the saved `metrics`, so they are not affected.
  await cluster.member(gone).stop()
  await cluster.until(async () => {
    const now = await scrape(leader)
    return (
      now.value('etcd_network_active_peers', { Remote: id }) === 0 &&
      now.value('etcd_network_disconnected_peers_total', { Remote: id }) > 0 &&
      now.value('etcd_network_peer_sent_failures_total', { To: id }) > before
    )
  })

  // Both remaining members are asked, in case the leadership has moved.
  const dropped = async (number: number): Promise<number> =>
    (await scrape(number)).value('etcd_server_heartbeat_send_failures_total')
  await cluster.until(async () => (await dropped(leader)) + (await dropped(other)) > 0)

  // With the second follower gone, the quorum is lost.
  await cluster.member(other).stop()
  await cluster.until(async () => (await scrape(leader)).value('etcd_server_has_leader') === 0)
  const client = new EtcdClient(Number(new URL(cluster.member(leader).url).port))
  void client.call('KV/Put', { key: btoa('z') })
  const pending = async (): Promise<number> => (await scrape(leader)).value('etcd_server_proposals_pending')
  await expect.poll(pending).toBeGreaterThanOrEqual(1)
  client.close()
})
