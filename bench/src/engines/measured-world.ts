import { crc32, openFrame, Writer, type Milliseconds, type NodeId } from 'synod/internal/core'
import { defaultMemberOptions, readPeerMessage, type Member, type MemberOptions } from 'synod/internal/member'
import * as multiPaxos from 'synod/internal/protocols/multi-paxos'
import * as raft from 'synod/internal/protocols/raft'
import { encodeOperation, putOf, ReplicatedStore, type StoreContext } from 'synod/internal/store'
import { MemberWorld, type EngineParts } from 'synod/internal/testing'

export const engineNames = ['raft', 'multi-paxos'] as const
export type EngineName = (typeof engineNames)[number]

/** Counts of peer traffic and disk syncs. */
export interface Tally {
  frames: number
  bytes: number
  /** Frames and bytes by message type. */
  readonly kinds: Map<string, { frames: number; bytes: number }>
  syncs: number
}

export interface MeasuredWorldOptions {
  readonly seed: number
  readonly nodes: readonly NodeId[]
  readonly options?: Partial<MemberOptions>
}

/** A simulated cluster with either engine. */
export type AnyWorld = MeasuredWorld<raft.Message, raft.Durable> | MeasuredWorld<multiPaxos.Message, multiPaxos.Durable>

/** Uses production settings. The same seed gives both engines the same machines, links and disks. */
export function measuredWorld(engine: EngineName, options: MeasuredWorldOptions): AnyWorld {
  switch (engine) {
    case 'raft':
      return new MeasuredWorld(options, {
        codec: raft.raftCodec,
        engine: (env) => new raft.Raft(env, raft.defaultRaftOptions),
        isEmpty: (message) => message.type === 'appendEntries' && message.entries.length === 0,
      })
    case 'multi-paxos':
      return new MeasuredWorld(options, {
        codec: multiPaxos.multiPaxosCodec,
        engine: (env) => new multiPaxos.MultiPaxos(env, multiPaxos.defaultMultiPaxosOptions),
        isEmpty: (message) => message.type === 'accept' && message.proposals.length === 0,
      })
  }
}

interface MeasuredEngine<Message, Durable> extends EngineParts<Message, Durable> {
  /** Whether a message that usually carries values carries none. */
  isEmpty(message: Message): boolean
}

/** Links and disks as in one data center. */
const latency = { kind: 'uniform', min: 0.1, max: 1 } as const
const syncTime = { kind: 'uniform', min: 0.1, max: 2 } as const

/** Production members and stores on simulated machines, with counters for their traffic. */
class MeasuredWorld<Message, Durable> extends MemberWorld<Message, Durable, StoreContext> {
  /** Totals for all members since the last `takeTally`. */
  private tally = emptyTally()

  constructor({ seed, nodes, options }: MeasuredWorldOptions, engine: MeasuredEngine<Message, Durable>) {
    super(
      {
        seed,
        nodes,
        latency,
        syncTime,
        machine: () => new ReplicatedStore(),
        options: { ...defaultMemberOptions, segmentBytes: 1024 * 1024, ...options },
      },
      engine,
    )

    this.onFrame = (from, to, frame) => {
      const wire = readPeerMessage(openFrame(frame, crc32), engine.codec)
      const isEmpty = wire.type === 'protocol' && engine.isEmpty(wire.message)
      const kind = wire.type === 'protocol' ? (wire.message as { readonly type: string }).type : wire.type
      return this.countFrame(from, to, frame.length, isEmpty ? `${kind}, empty` : kind)
    }
  }

  /** Decides whether a frame is delivered. Replace it to drop frames. */
  passes: (from: NodeId, to: NodeId, bytes: number) => boolean = () => true

  private countFrame(from: NodeId, to: NodeId, bytes: number, kind: string): boolean {
    this.tally.frames++
    this.tally.bytes += bytes
    const known = this.tally.kinds.get(kind) ?? { frames: 0, bytes: 0 }
    this.tally.kinds.set(kind, { frames: known.frames + 1, bytes: known.bytes + bytes })
    return this.passes(from, to, bytes)
  }

  /** Also counts disk operations from now on. */
  watchDisks(): void {
    this.onDisk = (_node, operation) => {
      if (operation === 'sync') this.tally.syncs++
    }
  }

  /** The leader of each new term from now on, in order. */
  watchLeaders(): readonly NodeId[] {
    const leaders: NodeId[] = []
    const seen = new Set<number>()
    this.onEvent = ({ id, member, halted }) => {
      const status = halted === undefined ? member?.status : undefined
      if (status?.leading !== true || seen.has(status.term)) return
      seen.add(status.term)
      leaders.push(id)
    }
    return leaders
  }

  /** Returns the counts since the last call, and resets them. */
  takeTally(): Tally {
    const { tally } = this
    this.tally = emptyTally()
    return tally
  }

  /**
   * Starts all members and runs until one of them leads and serves, and all have published their addresses. Returns the
   * leader.
   */
  begin(): NodeId {
    for (const id of this.options.nodes) this.start(id)
    this.untilServed()
    this.run(2000)

    const leader = this.leader()
    if (leader === undefined) throw new Error('the cluster lost its leader after startup')
    return leader
  }

  /** Runs until a put is acknowledged. */
  private untilServed(): void {
    let served = false
    for (let tries = 0; !served; tries++) {
      if (tries > 100) throw new Error('the cluster did not acknowledge any put')
      this.run(10_000, () => this.leader() !== undefined)
      const at = this.leader()
      if (at === undefined) continue
      this.put(at, 256, (ok) => (served ||= ok))
      this.run(1000, () => served)
    }
  }

  /** Sends a put to a member, if it is running. `answered` may never be called. */
  put(at: NodeId, size: number, answered: (ok: boolean) => void): void {
    this.callMember(at, (member) => member.submit(putBytes(size), contextOf(answered)))
  }

  /** Sends a linearizable read. */
  get(at: NodeId, answered: (ok: boolean) => void): void {
    this.callMember(at, (member) => member.read(contextOf(answered)))
  }

  private callMember(at: NodeId, call: (member: Member<Message, Durable, StoreContext>) => void): void {
    this.act(at, () => {
      const member = this.member(at)
      if (member !== undefined) call(member)
    })
  }

  /** Cuts the link in both directions. */
  sever(a: NodeId, b: NodeId): void {
    this.cut.add(`${a}>${b}`)
    this.cut.add(`${b}>${a}`)
  }

  /**
   * Starts a client at each of these members, and returns a function that stops them. Each client sends a put, waits
   * for the response, pauses, and repeats.
   */
  clients(at: readonly NodeId[], { size, pause }: ClientOptions, served: (sentAt: Milliseconds) => void): () => void {
    let isOver = false
    for (const id of at) {
      const sendPut = (): void => {
        if (isOver) return

        const sentAt = this.now
        let isSettled = false
        const next = (after: Milliseconds): void => {
          if (isSettled) return
          isSettled = true
          this.schedule.after(after, sendPut)
        }

        this.put(id, size, (ok) => {
          if (ok && !isOver) served(sentAt)
          next(pause)
        })
        this.schedule.after(clientTimeout, () => next(0))
      }
      this.schedule.after(0, sendPut)
    }

    return () => {
      isOver = true
    }
  }
}

export interface ClientOptions {
  /** Value size in bytes. */
  readonly size: number
  readonly pause: Milliseconds
}

/** A client that gets no response within this time sends its next request. */
const clientTimeout = 500

function emptyTally(): Tally {
  return { frames: 0, bytes: 0, kinds: new Map(), syncs: 0 }
}

function contextOf(answered: (ok: boolean) => void): StoreContext {
  return { applied: () => answered(true), readable: () => answered(true), failed: () => answered(false) }
}

const key = new TextEncoder().encode('key00001')
const operations = new Map<number, Uint8Array>()

/** Returns an encoded put with a value of `size` bytes. It is built once for each size. */
function putBytes(size: number): Uint8Array {
  const known = operations.get(size)
  if (known !== undefined) return known

  const out = new Writer()
  out.reset()
  encodeOperation(out, putOf(key, new Uint8Array(size)))
  const bytes = out.control.slice(0, out.length)
  operations.set(size, bytes)
  return bytes
}
