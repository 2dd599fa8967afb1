import { connect, type ClientStream, type GrpcChannel } from 'synod/internal/grpc'
import { readWatchResponse, writeWatchCreate } from '../../packages/synod/src/wire/watch-messages.ts'
import { ProtoReader, ProtoWriter } from '../../packages/synod/src/wire/protobuf.ts'
import type { Revision, Violation } from './history.ts'
import { prefix } from './requests.ts'

/** What a client of a watch has heard, in this order. */
interface Heard {
  readonly revision: number
  /** undefined: everything up to this revision was told. */
  readonly change: string | undefined
}

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const clients = 4
/** How often a client asks for progress, and how many times it does before it moves to another member. */
const lookMs = 250
const looksMax = 12

/** A client that watches all keys of the run, and goes on at another member when it loses its own, or after a while. */
class Watcher {
  readonly heard: Heard[] = []
  private readonly ports: () => readonly number[]
  private next = 1
  private turn: number
  private looks = 0
  private channel: GrpcChannel | undefined
  private stream: ClientStream | undefined
  private readonly timer: NodeJS.Timeout

  constructor(ports: () => readonly number[], first: number) {
    this.ports = ports
    this.turn = first
    this.timer = setInterval(() => this.look(), lookMs)
    this.timer.unref()
  }

  private look(): void {
    if (this.stream === undefined || ++this.looks > looksMax) return this.move()
    const out = new ProtoWriter().reset()
    const mark = out.begin()
    out.end(3, mark)
    this.stream.send(out.finish())
  }

  private move(): void {
    this.leave()
    this.looks = 0
    const ports = this.ports()
    const channel = connect('127.0.0.1', ports[this.turn++ % ports.length] ?? 0)
    const stream = channel.stream('/etcdserverpb.Watch/Watch', {
      message: (message) => {
        if (this.stream === stream) this.hear(message)
      },
      ended: () => {
        if (this.stream === stream) this.leave()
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

  private hear(message: Uint8Array): void {
    const { events, header, created, canceled, watchId } = readWatchResponse(new ProtoReader(message))
    for (const { kv } of events) {
      const value = kv.version === 0 ? 'deleted' : decoder.decode(kv.value)
      this.heard.push({ revision: kv.modRevision, change: `${decoder.decode(kv.key)} ${value}` })
    }
    const isProgress = watchId === -1n && !created && !canceled
    if (isProgress) this.heard.push({ revision: header.revision, change: undefined })
    if (events.length > 0 || isProgress) this.next = Math.max(this.next, (this.heard.at(-1)?.revision ?? 0) + 1)
  }

  private leave(): void {
    const { stream, channel } = this
    this.stream = undefined
    stream?.cancel()
    channel?.close()
  }

  stop(): void {
    clearInterval(this.timer)
    this.leave()
  }
}

/** Clients that watch the run. */
export class Watchers {
  private readonly all: readonly Watcher[]

  constructor(ports: () => readonly number[]) {
    this.all = Array.from({ length: clients }, (_, i) => new Watcher(ports, i))
  }

  stop(): void {
    for (const one of this.all) one.stop()
  }

  get events(): number {
    return this.all.reduce((sum, { heard }) => sum + heard.length, 0)
  }

  check(history: readonly Revision[]): Violation[] {
    return this.all.flatMap(({ heard }, i) => {
      const broken = checkWatch(heard, history)
      const rule = 'a watch misses nothing and repeats nothing'
      return broken === undefined ? [] : [{ rule, message: `watching client ${i + 1} ${broken}`, operations: [] }]
    })
  }
}

/** Compares what a client has heard with the final history; returns the first difference. */
export function checkWatch(heard: readonly Heard[], history: readonly Revision[]): string | undefined {
  const changes = history.flatMap(({ revision, puts, deleted }) => [
    ...puts.map(({ key, value }) => ({ revision, change: `${key} ${value}` })),
    ...deleted.map((key) => ({ revision, change: `${key} deleted` })),
  ])
  const wanted = new Map<number, Set<string>>()
  for (const { revision, change } of changes) wanted.set(revision, (wanted.get(revision) ?? new Set()).add(change))
  const revisions = [...wanted.keys()].toSorted((a, b) => a - b)
  let at = 0
  for (const { revision, change } of heard) {
    const next = revisions[at]
    if (change === undefined) {
      if (next !== undefined && next <= revision)
        return `is told that it knows all up to ${revision}, and lacks ${next}`
      continue
    }
    if (next !== revision) return `hears of revision ${revision} when ${next ?? 'nothing'} is next`
    const open = wanted.get(revision)
    if (open?.delete(change) !== true) return `hears "${change}" of revision ${revision}, where that did not happen`
    if (open.size === 0) at++
  }
  return undefined
}
