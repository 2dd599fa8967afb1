import { Rejected, Unknown } from 'synod/internal/core'
import { expect, test } from 'vitest'
import { EtcdClient } from '../../test/fixtures/etcd-client.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'
import { SlowLog } from './slow-log.ts'

// Goal: slow operations are logged with a time breakdown, at most once a second, and never with request contents.
// Method: reported timings and a fake clock; then a member on a real disk, with thresholds that everything
// exceeds.

/** A slow log on a fake clock, with the warnings that it has written. */
class SlowLogFixture {
  now = 1000
  readonly warnings: { message: string; fields: object | undefined }[] = []
  readonly log: SlowLog

  constructor(thresholds = { slowRequestThreshold: 100, slowSyncThreshold: 50 }) {
    const warn = (message: string, fields?: object): void => void this.warnings.push({ message, fields })
    const silent = (): void => undefined
    this.log = new SlowLog(thresholds, { debug: silent, info: silent, warn, error: silent }, () => this.now)
  }

  /** Reports a write that ends now, and whose phases took these milliseconds. */
  write(took: { waiting: number; replication: number; apply: number }): void {
    const decided = this.now - took.apply
    const proposed = decided - took.replication
    this.log.wrote({ opened: proposed - took.waiting, proposed, decided, operations: 3, bytes: 60 })
  }
}

test('a slow write is logged with a time breakdown, including the local sync', () => {
  const fixture = new SlowLogFixture()

  fixture.log.synced(80)
  fixture.write({ waiting: 10, replication: 120, apply: 5 })

  expect(fixture.warnings).toEqual([
    { message: 'slow sync of the journal', fields: { ms: 80 } },
    {
      message: 'slow write',
      fields: { ms: 135, operations: 3, bytes: 60, waiting: 10, replication: 120, sync: 80, apply: 5 },
    },
  ])
})

test('fast writes are not logged', () => {
  const fixture = new SlowLogFixture()
  fixture.write({ waiting: 10, replication: 20, apply: 5 })

  expect(fixture.warnings).toEqual([])
})

test('logs at most once a second, with the count and the longest of the suppressed warnings', () => {
  const fixture = new SlowLogFixture()

  for (const waiting of [100, 400, 200]) fixture.write({ waiting, replication: 0, apply: 0 })
  expect(fixture.warnings).toHaveLength(1)

  fixture.now += 1000
  fixture.write({ waiting: 150, replication: 0, apply: 0 })
  expect(fixture.warnings).toHaveLength(2)
  expect(fixture.warnings[1]?.fields).toMatchObject({ ms: 150, suppressed: 2, longest: 400 })

  fixture.now += 1000
  fixture.write({ waiting: 160, replication: 0, apply: 0 })
  expect(fixture.warnings[2]?.fields).not.toHaveProperty('suppressed')
})

test('reads that shared a leader confirmation are logged together', () => {
  const fixture = new SlowLogFixture()

  // Seven reads waited 10 ms until the leader was asked, 250 ms for its confirmation, and 40 ms for entries to apply.
  fixture.log.served({
    opened: fixture.now - 300,
    asked: fixture.now - 290,
    confirmed: fixture.now - 40,
    reads: 7,
  })

  expect(fixture.warnings).toEqual([
    { message: 'slow read', fields: { ms: 300, operations: 7, waiting: 10, leader: 250, apply: 40 } },
  ])
})

test('a threshold of 0 turns it off', () => {
  const fixture = new SlowLogFixture({ slowRequestThreshold: 0, slowSyncThreshold: 0 })
  fixture.log.synced(1e6)
  fixture.write({ waiting: 1e6, replication: 0, apply: 0 })

  expect(fixture.warnings).toEqual([])
})

test('failed requests are logged with their reason, except during shutdown', () => {
  const fixture = new SlowLogFixture()

  fixture.log.failed(new Rejected('stopping', { code: 'stopping' }))
  fixture.log.failed(new Unknown('no answer in time', { code: 'timeout' }))
  fixture.log.failed(new Rejected('no leader', { code: 'no-leader' }))

  // The first is ignored, and the third is suppressed because it follows the second within a second.
  expect(fixture.warnings).toEqual([
    {
      message: 'requests failed without an answer',
      fields: { why: 'no answer in time', code: 'timeout', certain: false },
    },
  ])
})

test('a member on a real disk logs writes, reads and syncs, but no values', async () => {
  const node = new RealNode({ slowRequestThreshold: 1e-6, slowSyncThreshold: 1e-6 })
  await node.start()
  const client = new EtcdClient(node.port)
  const secret = Buffer.from('open-sesame').toString('base64')

  await client.call('KV/Put', { key: btoa('k'), value: secret })
  await client.call('KV/Range', { key: btoa('k') })
  client.close()
  await node.stop()

  const text = node.complaints.join('\n')
  for (const message of ['slow request', 'slow write', 'slow read', 'slow sync of the journal'])
    expect(text).toContain(message)
  expect(text).not.toContain('open-sesame')
  expect(text).not.toContain(secret)
})
