import { connect, type ClientStream, type GrpcChannel } from 'synod/internal/grpc'
import { writeWatchCreate } from '../../packages/synod/src/wire/watch-requests.ts'
import { readWatchResponse } from '../../packages/synod/src/wire/watch-responses.ts'
import { ProtoReader } from '../../packages/synod/src/wire/proto-reader.ts'
import { ProtoWriter } from '../../packages/synod/src/wire/proto-writer.ts'
import type { Revision, Violation } from './history.ts'
import { prefix } from './requests.ts'

/** An event or a progress notification that a watcher received. */
interface Notification {
  readonly revision: number
  /** Undefined for a progress notification. */
  readonly change: string | undefined
}

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const clients = 4
/** The interval between progress requests, and their number before the watcher moves to another member. */
const pollMs = 250
const pollsMax = 12

/** Watches all keys of the run. It resumes at another member periodically, and when its connection fails. */
class Watcher {
  readonly received: Notification[] = []
  private readonly ports: () => readonly number[]
  /** The revision from which the next watch starts. */
  private next = 1
  private nextMember: number
  private polls = 0
  private channel: GrpcChannel | undefined
  private stream: ClientStream | undefined
  private readonly timer: NodeJS.Timeout

  constructor(ports: () => readonly number[], first: number) {
    this.ports = ports
    this.nextMember = first
    this.timer = setInterval(() => this.poll(), pollMs)
    this.timer.unref()
  }

  private poll(): void {
    if (this.stream === undefined || ++this.polls > pollsMax) return this.moveToNextMember()

    // Ask for a progress notification: a WatchRequest with an empty `progress_request`, which is field 3.
    const out = new ProtoWriter().reset()
    const mark = out.begin()
    out.end(3, mark)
    this.stream.send(out.finish())
  }

  private moveToNextMember(): void {
    this.disconnect()
    this.polls = 0

    const ports = this.ports()
    const channel = connect('127.0.0.1', ports[this.nextMember++ % ports.length] ?? 0)
    const stream = channel.stream('/etcdserverpb.Watch/Watch', {
      message: (message) => {
        if (this.stream === stream) this.receive(message)
      },
      ended: () => {
        if (this.stream === stream) this.disconnect()
      },
    })
    this.channel = channel
    this.stream = stream

    const key = encoder.encode(prefix)
    const rangeEnd = Uint8Array.from(key, (byte, i) => (i === key.length - 1 ? byte + 1 : byte))
    const out = new ProtoWriter().reset()
    writeWatchCreate(out, {
      key,
      rangeEnd,
      startRevision: this.next,
      progressNotify: false,
      filters: [],
      prevKv: false,
      watchId: 0n,
      fragment: false,
    })
    stream.send(out.finish())
  }

  private receive(message: Uint8Array): void {
    const { events, header, created, canceled, watchId } = readWatchResponse(new ProtoReader(message))
    for (const { kv } of events) {
      const value = kv.version === 0 ? 'deleted' : decoder.decode(kv.value)
      this.received.push({ revision: kv.modRevision, change: `${decoder.decode(kv.key)} ${value}` })
    }

    const isProgress = watchId === -1n && !created && !canceled
    if (isProgress) this.received.push({ revision: header.revision, change: undefined })
    if (events.length > 0 || isProgress) this.next = Math.max(this.next, (this.received.at(-1)?.revision ?? 0) + 1)
  }

  private disconnect(): void {
    const { stream, channel } = this
    this.stream = undefined
    stream?.cancel()
    channel?.close()
  }

  stop(): void {
    clearInterval(this.timer)
    this.disconnect()
  }
}

/** The clients that watch all keys during a chaos run. Afterward, their events are compared with the final history. */
export class Watchers {
  private readonly all: readonly Watcher[]

  constructor(ports: () => readonly number[]) {
    this.all = Array.from({ length: clients }, (_, i) => new Watcher(ports, i))
  }

  stop(): void {
    for (const watcher of this.all) watcher.stop()
  }

  get events(): number {
    return this.all.reduce((sum, { received }) => sum + received.length, 0)
  }

  check(history: readonly Revision[]): Violation[] {
    return this.all.flatMap(({ received }, i) => {
      const broken = checkWatch(received, history)
      const rule = 'a watch misses nothing and repeats nothing'
      return broken === undefined ? [] : [{ rule, message: `watching client ${i + 1} ${broken}`, operations: [] }]
    })
  }
}

/** Compares a watcher's notifications with the final history, and returns the first difference. */
export function checkWatch(received: readonly Notification[], history: readonly Revision[]): string | undefined {
  const changes = history.flatMap(({ revision, puts, deleted }) => [
    ...puts.map(({ key, value }) => ({ revision, change: `${key} ${value}` })),
    ...deleted.map((key) => ({ revision, change: `${key} deleted` })),
  ])
  const wanted = new Map<number, Set<string>>()
  for (const { revision, change } of changes) wanted.set(revision, (wanted.get(revision) ?? new Set()).add(change))
  const revisions = [...wanted.keys()].toSorted((a, b) => a - b)

  let at = 0
  for (const { revision, change } of received) {
    const next = revisions[at]
    if (change === undefined) {
      if (next !== undefined && next <= revision)
        return `was notified of progress up to revision ${revision}, but lacks ${next}`
      continue
    }

    if (next !== revision) return `received revision ${revision} when ${next ?? 'nothing'} was next`
    const missing = wanted.get(revision)
    if (missing?.delete(change) !== true)
      return `received "${change}" at revision ${revision}, which is not in the history`
    if (missing.size === 0) at++
  }
  return undefined
}
