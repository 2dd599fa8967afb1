import { crc32, isInstance, Malformed, openFrame, type NodeId } from 'synod/internal/core'
import { beginRun, jsonCodec, jsonOf, textOf, type Decision, type Plan, type Subject } from 'synod/internal/simulator'
import type { Tape, TapedMessage, TapedNode } from './tape-format.ts'

/**
 * Simulates one run of a protocol (`subject`), as its `plan` describes it, and records every message and every change
 * of state. With this recording, or tape, the playground can show the run without the protocol's code. Returns null if
 * the recording would be larger than `bytesMax`.
 */
export function recordTape(subject: Subject, plan: Plan, bytesMax: number): Tape | null {
  const recorder = new TapeRecorder(bytesMax)

  // The callbacks below read the simulated time from the run. But they are first called before `beginRun` has returned
  // the run, so until then a stand-in supplies the time 0.
  let clock: { readonly now: number } = { now: 0 }
  const runOptions = {}
  const run = beginRun(subject, plan, runOptions, {
    sent({ from, to, bytes, arrivals: [arrives], fate }) {
      if (recorder.isFull) return

      // A lost message has no time of arrival. A corrupted one is shown as lost too, because its receiver discards it.
      const content = contentOf(bytes) ?? null
      recorder.addMessage({ from, to, sent: clock.now, arrives: fate === 'damaged' ? undefined : arrives, content })
    },
    changed(id, node) {
      if (!recorder.isFull) recorder.addState(clock.now, id, node as RunningNode | undefined)
    },
  })
  clock = run

  // The run goes on to its end, even once the recorder is full.
  const { trace, violation, simulated: end } = run.outcome()
  const { changes, messages, isFull } = recorder
  return isFull ? null : { trace: trace.hash, violation, end, changes, messages }
}

/** An incarnation is one life of a node, between a start and a crash. */
type RunningNode = VisibleNode & { readonly incarnation?: number }

/** Collects the messages and the changes of state for a tape, and keeps track of their size as JSON. */
class TapeRecorder {
  readonly changes: Tape['changes'][number][] = []
  readonly messages: TapedMessage[] = []
  /** Each node's last recorded state as JSON, or undefined if the node is down. */
  private readonly lastStateJson = new Map<NodeId, string | undefined>()
  private readonly lastIncarnation = new Map<NodeId, number | undefined>()
  private bytesLeft: number

  constructor(bytesMax: number) {
    this.bytesLeft = bytesMax
  }

  get isFull(): boolean {
    return this.bytesLeft < 0
  }

  addMessage(message: TapedMessage): void {
    this.bytesLeft -= JSON.stringify(message).length
    this.messages.push(message)
  }

  /** Records a node's state, unless it is the same as the last time. `node` is undefined if the node has gone down. */
  addState(at: number, id: NodeId, node: RunningNode | undefined): void {
    if (node !== undefined) {
      if (this.isFromBeforeCrash(id, node)) return
      this.lastIncarnation.set(id, node.incarnation)
    }

    const stateJson = node === undefined ? undefined : nodeText(node)
    if (this.lastStateJson.get(id) === stateJson) return

    this.lastStateJson.set(id, stateJson)
    this.bytesLeft -= stateJson?.length ?? 0
    this.changes.push(stateJson === undefined ? { at, id } : { at, id, node: JSON.parse(stateJson) as TapedNode })
  }

  /**
   * While a restarted node reads its disk, the simulator still reports its state from before the crash. The tape must
   * show the node as down until its new incarnation reports.
   */
  private isFromBeforeCrash(id: NodeId, { incarnation }: RunningNode): boolean {
    const isDown = this.lastStateJson.get(id) === undefined
    return isDown && incarnation !== undefined && incarnation === this.lastIncarnation.get(id)
  }
}

/** The parts of a running node that the playground shows. */
export interface VisibleNode {
  readonly state: unknown
  readonly decided?: readonly Pick<Decision, 'command'>[]
}

/**
 * Returns a `TapedNode` as JSON. A state that JSON cannot hold, such as one with a cycle, is replaced by the reason.
 */
export function nodeText(visible: VisibleNode): string {
  const node = visiblePart(visible)
  try {
    return JSON.stringify(node, plainValue)
  } catch (error) {
    if (!(isInstance(error, TypeError) || isInstance(error, RangeError))) throw error
    return JSON.stringify({ ...node, state: { 'cannot be shown': error.message } })
  }
}

/** A decided command is shown as its JSON value. One that is missing or is not JSON is shown as a word instead. */
function visiblePart({ state, decided = [] }: VisibleNode): TapedNode {
  return {
    state,
    decided: decided.map(({ command }) =>
      command === undefined ? 'no-op' : (jsonOf(command) ?? textOf(command) ?? 'bytes'),
    ),
  }
}

/** Converts the values that JSON would drop or reject. */
function plainValue(_: string, value: unknown): unknown {
  if (isInstance(value, Map)) return Object.fromEntries(value)
  if (isInstance(value, Set)) return [...value]
  if (isInstance(value, Uint8Array)) return `${value.length} bytes`
  return typeof value === 'bigint' ? String(value) : (value ?? null)
}

/** Decodes a message if it uses the default codec, JSON. Any other message is shown by its size. */
function contentOf(frame: Uint8Array): unknown {
  try {
    return jsonCodec().readMessage(openFrame(frame, crc32))
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    return `${frame.length} bytes`
  }
}
