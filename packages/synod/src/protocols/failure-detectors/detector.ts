import type { NodeId, TimerName } from '../../core/index.ts'
import type { DetectorMessage, Stamp } from './messages.ts'

/**
 * The interface of a failure detector embedded in a protocol. Suspicions change only when the detector handles an
 * event, so check them again after each call to `receive` and `timeout`.
 */
export interface FailureDetector {
  /** Call this when the outer protocol starts, with an incarnation number that it has persisted. */
  start(incarnation: number): void
  receive(message: DetectorMessage, from: NodeId): void
  timeout(timer: TimerName): void
  suspects(id: NodeId): boolean
  /** The suspected processes, sorted. A process never suspects itself. */
  readonly suspected: readonly NodeId[]
}

/** The properties of a detector (Chandra and Toueg 1996, §2.4). */
export interface DetectorClass {
  /** The paper's symbol for the class: P (perfect), S (strong) or W (weak), with ◊ in front for "eventually". */
  readonly name: string
  /** `strong` if every correct process eventually suspects a crashed one permanently, `weak` if at least one does. */
  readonly completeness: 'strong' | 'weak'
  /**
   * `strong` if no process is suspected before it crashes, `weak` if some correct process is never suspected. The
   * `eventual` variants hold only from some point on.
   */
  readonly accuracy: 'strong' | 'weak' | 'eventual strong' | 'eventual weak'
  /** The conditions under which the properties hold. */
  readonly assumes: string
}

/** The state that all detectors share: their own message numbers, each peer's latest message, and the suspects. */
export interface DetectorState {
  /** The number of times that this process has started. */
  readonly incarnation: number
  /** The number of the last message that this process has sent since it started. */
  readonly sequence: number
  /** The incarnation and sequence number of the latest message from each process. */
  readonly heard: Readonly<Record<NodeId, Stamp>>
  /** The suspected processes, sorted. */
  readonly suspected: readonly NodeId[]
}

/** The initial state for detectors whose state is a plain `DetectorState`. */
export const initialDetectorState: DetectorState = { incarnation: 0, sequence: 0, heard: {}, suspected: [] }

/**
 * How a message compares with the latest one from the same process. It is `stale` if it is a duplicate or was
 * overtaken, `another life` if the process has restarted since, and otherwise `newer`.
 */
export type Freshness = 'stale' | 'newer' | 'another life'

export function freshness({ heard }: DetectorState, { incarnation, sequence }: Stamp, from: NodeId): Freshness {
  const last = heard[from]
  if (last === undefined) return 'newer'
  if (incarnation !== last.incarnation) return incarnation > last.incarnation ? 'another life' : 'stale'
  return sequence > last.sequence ? 'newer' : 'stale'
}

/** Adds a process to a sorted list. Returns the same list if the process is already in it. */
export function including(list: readonly NodeId[], id: NodeId): readonly NodeId[] {
  return list.includes(id) ? list : [...list, id].toSorted()
}

/** Removes a process from a list. Returns the same list if the process is not in it. */
export function without(list: readonly NodeId[], id: NodeId): readonly NodeId[] {
  return list.includes(id) ? list.filter((other) => other !== id) : list
}
