import type { Milliseconds, NodeId } from '../core/index.ts'

/** The kinds of events in the trace of a simulated run. `kindTexts` below describes each. */
export const traced = {
  start: 1,
  end: 2,
  frame: 3,
  alarm: 4,
  disk: 5,
  operation: 6,
  answer: 7,
  write: 8,
  closed: 9,
} as const

/** One event of a run, and the hash of everything up to it. */
export interface TraceStep {
  readonly kind: number
  readonly at: Milliseconds
  /** The node's position in the world, from 0. */
  readonly node: number
  /** The checksum of a message, a disk write or a response, or the incarnation number of a process. */
  readonly detail: number
  readonly hash: number
}

/**
 * A running hash of a run. It covers every event with its time and node, and everything that nodes send, write to disk
 * or return to clients. A difference inside a node shows in the first output that depends on it.
 */
export class Trace {
  /** The number of events so far. */
  count = 0
  /** The two halves of the 64-bit hash. */
  private low = 0x811c9dc5
  private high = 0x2f0b4c47
  /** `time` and `words` share a buffer, which turns a time into two 32-bit words. */
  private readonly time = new Float64Array(1)
  private readonly words: Uint32Array
  /** Every event, for `firstDifference`. Undefined unless `keepSteps` was set. */
  readonly steps: TraceStep[] | undefined

  constructor(keepSteps = false) {
    this.words = new Uint32Array(this.time.buffer)
    this.steps = keepSteps ? [] : undefined
  }

  /** Adds an event to the hash. `subject` is the node's position, and `TraceStep` describes the other values. */
  event(kind: number, now: number, subject: number, detail: number): void {
    this.time[0] = now
    this.mix(kind ^ (subject << 8))
    this.mix(this.words[0] ?? 0)
    this.mix(this.words[1] ?? 0)
    this.mix(detail)

    this.count++
    this.steps?.push({ kind, at: now, node: subject, detail, hash: this.low >>> 0 })
  }

  /** Mixes one word into both halves, with the multipliers of FNV-1a and MurmurHash2. */
  private mix(word: number): void {
    let low = Math.imul(this.low ^ word, 0x01000193)
    low ^= low >>> 13
    this.low = low
    this.high = Math.imul(this.high ^ low, 0x5bd1e995) ^ (this.high >>> 15)
  }

  /** The hash, as 16 hexadecimal digits. */
  get hash(): string {
    return [this.high, this.low].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('')
  }
}

/**
 * Describes the first event in which two traces differ, or returns undefined if they are equal. Pass the plan's
 * `nodes`.
 *
 * Use it to find nondeterminism. The difference shows in the first message, timer or disk operation that is affected,
 * so the faulty handler ran on the named node, or on the sender of that message.
 */
export function firstDifference(
  a: readonly TraceStep[],
  b: readonly TraceStep[],
  nodes: readonly NodeId[],
): string | undefined {
  const length = Math.max(a.length, b.length)
  for (let event = 0; event < length; event++) {
    const first = a[event]
    const second = b[event]
    if (first !== undefined && second !== undefined && first.hash === second.hash) continue

    const firstText = stepText(first, nodes)
    const secondText = stepText(second, nodes)
    const hint = firstText === secondText ? ', with different contents' : ''
    return `event ${event + 1} differs: in the first run ${firstText}, in the second ${secondText}${hint}`
  }
  return undefined
}

const kindTexts: Readonly<Record<number, string>> = {
  [traced.start]: 'a process starts or handles a handshake at',
  [traced.end]: 'a process ends at',
  [traced.frame]: 'a message arrives at',
  [traced.alarm]: 'a timer fires at',
  [traced.disk]: 'the disk completes an operation at',
  [traced.operation]: 'a client asks',
  [traced.answer]: 'a client gets a response from',
  [traced.write]: 'bytes go to the disk of',
  [traced.closed]: 'a connection closes at',
}

function stepText(step: TraceStep | undefined, nodes: readonly NodeId[]): string {
  if (step === undefined) return 'nothing more happens'

  const { kind, at, node } = step
  const kindText = kindTexts[kind] ?? `an event of kind ${kind} happens at`
  const nodeName = nodes[node] ?? `node ${node}`
  return `${kindText} ${nodeName} at ${at} ms`
}
