import { setTimeout as sleep } from 'node:timers/promises'
import { Compacted, Rejected } from '@synod/client'
import type { Change, Client } from '@synod/client'
import { connect, GrpcError, withResolvers } from 'synod/internal/grpc'
import type { GrpcChannel } from 'synod/internal/grpc'
import { nativeChecksum } from 'synod/internal/runtime'
import { decode, encode } from '../../proto/codec.ts'
import { settleMs } from './health.ts'
import { root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

const watchPath = '/etcdserverpb.Watch/Watch'
const createRequest = encode('WatchRequest', {
  createRequest: { key: Buffer.from('kv/'), rangeEnd: Buffer.from('kv0') },
})

interface Write {
  readonly revision: number
  readonly key: string
  /** The checksum of the value, or undefined for a deletion. */
  readonly checksum: number | undefined
}

function checksumOf(value: string): number {
  return nativeChecksum(Buffer.from(value))
}

function writeOf({ type, modRevision, key, value }: Change): Write {
  return { revision: modRevision, key, checksum: type === 'put' ? checksumOf(value) : undefined }
}

function writeText({ revision, key, checksum }: Write): string {
  return `${key} at revision ${revision} with checksum ${checksum}`
}

/**
 * A workload of the campaign that watches `kv/` with the client, across failovers and its own restarts. At the end,
 * `check` verifies that it has seen each change once, and that the store has kept exactly the right writes. It follows
 * the changes as a client does, and has nothing to do with a follower in consensus.
 */
export class Follower {
  private readonly trial: Trial
  private readonly seen: Write[] = []
  /** The revisions that were compacted before the watch reached them. */
  private readonly skipped = new Set<number>()
  /** The watch has delivered or skipped everything up to this revision. An empty store is at revision 1. */
  private revision = 1

  constructor(trial: Trial) {
    this.trial = trial
  }

  async run(name: string): Promise<void> {
    const { trial } = this
    await using client = trial.connect()
    const stop = new AbortController()
    const monitor = setInterval(() => this.checkProgress(name, stop), 1000)

    while (!stop.signal.aborted) {
      try {
        for await (const batch of client.watch({ prefix: 'kv/' }, { from: this.revision + 1, signal: stop.signal })) {
          this.seen.push(...batch.changes.map(writeOf))
          this.revision = batch.revision
          trial.markInForce('a watch fails as Compacted only if its changes are gone')
        }
      } catch (error) {
        if (error instanceof Compacted) this.skipTo(error)
        else if (!(error instanceof Rejected)) throw error
        await think(500)
      }
    }

    clearInterval(monitor)
  }

  /** The watch must not lag behind the writes for long. Stops it once the run is ending and it has seen them all. */
  private checkProgress(name: string, stop: AbortController): void {
    const { trial } = this
    const since = trial.now - settleMs
    const mustProgress = trial.health.owesService(name, since)
    if (mustProgress && trial.writes.some(({ at }) => at < since)) trial.markInForce("a client's watch makes progress")

    const unseen = trial.writes.find(({ revision }) => revision > this.revision)
    if (unseen === undefined) {
      if (trial.isEnding) stop.abort()
    } else if (unseen.at < since && mustProgress) {
      throw violation("a client's watch makes progress", `${name} has not seen revision ${unseen.revision}`)
    }
  }

  /** Continues after the revisions that a compaction has taken away, if the error was justified. */
  private skipTo({ oldest, message }: Compacted): void {
    if (!this.trial.mayBeCompacted || oldest <= this.revision)
      throw violation('a watch fails as Compacted only if its changes are gone', `after ${this.revision}: ${message}`)

    this.trial.count('watches that missed a compaction')
    while (this.revision < oldest) {
      this.revision++
      this.skipped.add(this.revision)
    }
  }

  /** The revision of the last compaction, or 0 if there was none. A watch from the first revision reveals it. */
  private async findCompactedRevision(client: Client): Promise<number> {
    const watch = client.watch({ prefix: 'kv/' }, { from: 1 })
    try {
      await watch.next()
      await watch.return()
      return 0
    } catch (error) {
      if (error instanceof Compacted && this.trial.mayBeCompacted) return error.oldest
      throw error
    }
  }

  /** All writes under `kv/`. Those that the store has compacted come from the simulation's record. */
  private async readHistory(): Promise<readonly Write[]> {
    await using client = this.trial.connect()
    const last = await client.put('kv/end', '')
    const from = (await this.findCompactedRevision(client)) + 1

    const history: Write[] = []
    for (let revision = 1; revision < from; revision++) {
      for (const { key, checksum } of this.trial.world.site.history.changesAt(revision))
        if (key.startsWith('kv/')) history.push({ revision, key, checksum })
    }

    for await (const { changes, revision } of client.watch({ prefix: 'kv/' }, { from })) {
      history.push(...changes.map(writeOf))
      if (revision >= last.revision) break
    }
    return history
  }

  /** Compares what it saw with the store's history, and that history with the outcomes of the writes. */
  async check(): Promise<void> {
    const { trial } = this
    const history = await this.readHistory()

    for (const value of trial.rejectedValues) {
      trial.markInForce('a rejected write is never applied')
      const rejected = checksumOf(value)
      const applied = history.find(({ checksum }) => checksum === rejected)
      if (applied !== undefined) throw violation('a rejected write is never applied', `${applied.key} = ${value}`)
    }

    const revisions = new Set(history.map(({ revision }) => revision))
    if (trial.writes.length > 0) trial.markInForce('an acknowledged write is never lost')
    const lost = trial.writes.find(({ revision }) => !revisions.has(revision))
    if (lost !== undefined) throw violation('an acknowledged write is never lost', `revision ${lost.revision}`)

    const due = history
      .filter(({ revision }) => revision <= this.revision && !this.skipped.has(revision))
      .map(writeText)
    const seen = this.seen.map(writeText)
    if (due.length > 0) trial.markInForce('a watch delivers each change once, in order')
    // The extra element finds a watch that has seen more than was due.
    const at = [...due, undefined].findIndex((write, i) => write !== seen[i])
    if (at >= 0) throw violation('a watch delivers each change once, in order', `saw ${seen[at]}, not ${due[at]}`)
  }
}

/** The metadata of a call by root that requires a leader. */
async function metadataAt(trial: Trial, channel: GrpcChannel): Promise<Record<string, string>> {
  if (!trial.hasUsers) return { hasleader: 'true' }

  const login = await channel.unary('/etcdserverpb.Auth/Authenticate', encode('AuthenticateRequest', root), {
    timeout: 5000,
  })
  return { hasleader: 'true', token: decode('AuthenticateResponse', login).token }
}

/** Keeps a watch that requires a leader open at one member, as etcd's clients do. It must make progress or end. */
export async function watchAt(trial: Trial, name: string, member: string): Promise<void> {
  while (!trial.isEnding) {
    const channel = connect(member, 2379)
    try {
      await watchOnce(trial, name, member, channel)
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
    }
    channel.close()
    await think(1000)
  }
}

/** Returns when the watch ends, or when a fault between the process and the member excuses it from making progress. */
async function watchOnce(trial: Trial, name: string, member: string, channel: GrpcChannel): Promise<void> {
  const opened = trial.now
  const metadata = await metadataAt(trial, channel)

  const { promise: over, resolve: end } = withResolvers<void>()
  // The revision that the last response has reached, and when it came. Undefined until the first response.
  let reached: { readonly revision: number; readonly at: number } | undefined
  const message = (bytes: Uint8Array): void => {
    const { header, events, canceled } = decode('WatchResponse', bytes)
    reached = { revision: events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0, at: trial.now }
    if (events.length > 0) trial.count('responses to watches at one member')
    if (canceled) end()
  }

  channel.stream(watchPath, { message, ended: () => end() }, { metadata }).send(createRequest)
  const monitor = setInterval(() => {
    if (trial.isEnding || !trial.health.areConnected(name, member, opened)) {
      end()
      return
    }
    if (reached === undefined) return

    if (trial.now - opened > settleMs) trial.markInForce('a watch that requires a leader makes progress or ends')
    const next = trial.writes.find(({ revision }) => revision > (reached?.revision ?? 0))
    if (next !== undefined && trial.now - Math.max(next.at, reached.at) > settleMs)
      throw violation(
        'a watch that requires a leader makes progress or ends',
        `${member} has not sent revision ${next.revision}`,
      )
  }, 1000)

  await over
  clearInterval(monitor)
}

/** Checks that many open streams do not block the other calls on their connection. */
export async function checkManyStreams(trial: Trial, member: string): Promise<void> {
  const channel = connect(member, 2379)
  const metadata = await metadataAt(trial, channel)
  const handler = { message: () => undefined, ended: () => undefined }
  for (let i = 0; i < 300; i++) channel.stream(watchPath, handler, { metadata }).send(createRequest)

  const status = channel.unary('/etcdserverpb.Maintenance/Status', new Uint8Array(0), { metadata })
  const response = await Promise.race([status, sleep(settleMs, undefined, { ref: false })])
  if (response === undefined)
    throw violation('a call succeeds while a healthy majority is reachable', 'a call waits behind 300 open watches')
  channel.close()
}
