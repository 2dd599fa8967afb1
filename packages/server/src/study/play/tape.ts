import { crc32, isInstance, Malformed, openFrame, type NodeId } from 'synod/internal/core'
import { beginRun, jsonCodec, jsonOf, type Decision, type Plan, type Subject } from 'synod/internal/simulator'
import type { Tape, TapedMessage, TapedNode } from './tape-format.ts'

/**
 * Simulates one run of a protocol (`subject`), as its `plan` describes it, and records every message and every change
 * of state. With this recording, or tape, the playground can show the run without the protocol's code. Returns null if
 * the recording would be larger than `bytesMax`.
 */
export function recordTape(subject: Subject, plan: Plan, bytesMax: number): Tape | null {
  const changes: Tape['changes'][number][] = []
  const messages: TapedMessage[] = []
  // Each node's last recorded state as JSON, or undefined if the node is down.
  const lastStateJson = new Map<NodeId, string | undefined>()
  // An incarnation is one life of a node, between a start and a crash. This is the last one seen for each node.
  const lastIncarnation = new Map<NodeId, number | undefined>()
  // Once this is negative, the run still goes on to its end, but nothing more is recorded.
  let bytesLeft = bytesMax

  // While a restarted node reads its disk, the simulator still reports its state from before the crash. The tape must
  // show the node as down until its new incarnation reports.
  const isFromBeforeCrash = (id: NodeId, incarnation: number | undefined): boolean => {
    const isDown = lastStateJson.get(id) === undefined
    return isDown && incarnation !== undefined && incarnation === lastIncarnation.get(id)
  }

  // The callbacks below read the simulated time from the run. But they are first called before `beginRun` has returned
  // the run, so until then a stand-in supplies the time 0.
  let clock: { readonly now: number } = { now: 0 }
  const runOptions = {}
  const run = beginRun(subject, plan, runOptions, {
    sent({ from, to, bytes, arrivals: [arrives], fate }) {
      if (bytesLeft < 0) return

      // A lost message has no time of arrival. A corrupted one is shown as lost too, because its receiver discards it.
      const content = contentOf(bytes) ?? null
      const message = { from, to, sent: clock.now, arrives: fate === 'damaged' ? undefined : arrives, content }
      bytesLeft -= JSON.stringify(message).length
      messages.push(message)
    },
    // `node` is undefined if the node has gone down.
    changed(id, node) {
      if (bytesLeft < 0) return

      if (node !== undefined) {
        const { incarnation } = node as { readonly incarnation?: number }
        if (isFromBeforeCrash(id, incarnation)) return
        lastIncarnation.set(id, incarnation)
      }

      const stateJson = node === undefined ? undefined : nodeText(node as VisibleNode)
      if (lastStateJson.get(id) === stateJson) return

      lastStateJson.set(id, stateJson)
      bytesLeft -= stateJson?.length ?? 0
      const at = clock.now
      changes.push(stateJson === undefined ? { at, id } : { at, id, node: JSON.parse(stateJson) as TapedNode })
    },
  })
  clock = run

  const { trace, violation, simulated: end } = run.outcome()
  return bytesLeft < 0 ? null : { trace: trace.hash, violation, end, changes, messages }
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
    decided: decided.map(({ command }) => (command === undefined ? 'no-op' : (jsonOf(command) ?? 'bytes'))),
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
