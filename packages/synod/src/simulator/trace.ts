import type { Milliseconds, NodeId } from '../core/index.ts'

// Two simulated runs with the same seed must do exactly the same things. To check that, each run hashes its events
// into a `Trace`. If the hashes of two such runs differ, `firstDifference` finds the event at which the runs diverged.

/** The kinds of events in a trace. Every event happens at one simulated node. */
export const traced = {
  /** The node's process starts, or handles a handshake with another node. */
  start: 1,
  /** The node's process ends. */
  end: 2,
  /** A message arrives from another node. */
  frame: 3,
  /** A timer fires. */
  alarm: 4,
  /** The disk completes an operation. */
  disk: 5,
  /** A client sends a request. */
  operation: 6,
  /** A client gets a response. */
  answer: 7,
  /** Bytes are written to the disk. */
  write: 8,
  /** A connection to another node closes. */
  closed: 9,
} as const

/** One recorded event. */
export interface TraceStep {
  /** One of the values in `traced`. */
  readonly kind: number
  readonly at: Milliseconds
  /** The node's index in the list of simulated nodes. */
  readonly node: number
  /** A number that distinguishes events of the same kind, such as the checksum of the message that arrived. */
  readonly detail: number
  /** The low 32 bits of the trace's hash, which covers this event and all earlier ones. */
  readonly hash: number
}

/** The multiplier of the FNV-1a hash. */
const fnvPrime = 0x01000193
/** The multiplier of MurmurHash2. */
const murmurMultiplier = 0x5bd1e995

/**
 * A running hash of all events in a run. The state inside the nodes is not hashed, so a difference in that state is
 * noticed only once it affects an event, such as a message or a disk write.
 */
export class Trace {
  /** The number of events so far. */
  count = 0
  /** The two halves of the 64-bit hash. The initial values are just fixed seeds. */
  private low = 0x811c9dc5
  private high = 0x2f0b4c47
  /** The time of the event that is being hashed. It is a 64-bit float, but the hash takes 32 bits at a time. */
  private readonly timeAsFloat = new Float64Array(1)
  /** The same eight bytes as `timeAsFloat`, viewed as two 32-bit words. */
  private readonly timeAsWords: Uint32Array
  /** Every event so far, as input for `firstDifference`. Undefined unless the constructor was told to keep them. */
  readonly steps: TraceStep[] | undefined

  constructor(keepSteps = false) {
    this.timeAsWords = new Uint32Array(this.timeAsFloat.buffer)
    this.steps = keepSteps ? [] : undefined
  }

  /** Adds an event that happens at the time `now`, at the node whose index is `subject`. */
  event(kind: number, now: number, subject: number, detail: number): void {
    this.timeAsFloat[0] = now
    // The kind fits in the lowest byte, so it shares one word with the node's index.
    this.mix(kind ^ (subject << 8))
    this.mix(this.timeAsWords[0] ?? 0)
    this.mix(this.timeAsWords[1] ?? 0)
    this.mix(detail)

    this.count++
    this.steps?.push({ kind, at: now, node: subject, detail, hash: this.low >>> 0 })
  }

  /** Mixes a 32-bit word into both halves of the hash. The shifts let a half's upper bits affect its lower bits. */
  private mix(word: number): void {
    let low = Math.imul(this.low ^ word, fnvPrime)
    low ^= low >>> 13
    this.low = low
    this.high = Math.imul(this.high ^ low, murmurMultiplier) ^ (this.high >>> 15)
  }

  /** The hash, as 16 hexadecimal digits. */
  get hash(): string {
    return [this.high, this.low].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('')
  }
}

/**
 * Describes the first event in which the traces `a` and `b` differ, or returns undefined if they are equal. `nodes`
 * lists the IDs of the simulated nodes in order, so that the description can name the node.
 *
 * Use it to find nondeterministic code. That code ran on the named node or, if the event is the arrival of a message,
 * possibly on the message's sender.
 */
export function firstDifference(
  a: readonly TraceStep[],
  b: readonly TraceStep[],
  nodes: readonly NodeId[],
): string | undefined {
  const length = Math.max(a.length, b.length)
  for (let index = 0; index < length; index++) {
    const stepOfA = a[index]
    const stepOfB = b[index]
    if (stepOfA !== undefined && stepOfB !== undefined && stepOfA.hash === stepOfB.hash) continue

    const textOfA = stepText(stepOfA, nodes)
    const textOfB = stepText(stepOfB, nodes)
    // The texts omit `detail`, so they are equal if the steps differ only in that field.
    const hint = textOfA === textOfB ? ', with different contents' : ''
    return `event ${index + 1} differs: in the first run ${textOfA}, in the second ${textOfB}${hint}`
  }
  return undefined
}

/** How the description of each kind of event begins. The node's name follows: "a timer fires at" + " b". */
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

/** Describes one event. `step` is undefined if its run has already ended. */
function stepText(step: TraceStep | undefined, nodes: readonly NodeId[]): string {
  if (step === undefined) return 'nothing more happens'

  const { kind, at, node } = step
  const kindText = kindTexts[kind] ?? `an event of kind ${kind} happens at`
  const nodeName = nodes[node] ?? `node ${node}`
  return `${kindText} ${nodeName} at ${at} ms`
}
