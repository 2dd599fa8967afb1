import type { Explorable } from '../explorer/index.ts'
import type { SimulatedNode, Subject } from '../simulator/index.ts'

/** Everything that the commands and the playground know about a protocol. */
export interface ProtocolEntry {
  /**
   * What `synod simulate` runs, with one element for each variant of the protocol. A _subject_ is a system under test:
   * it tells the simulator how to build the nodes, and what to check.
   */
  readonly subjects: readonly RegisteredSubject[]
  /** What the model checker, `synod explore`, runs. It is empty if the protocol has too many states to explore. */
  readonly models: readonly Explorable[]
}

/** What a tool needs besides the subject to validate settings and to print operations. */
export interface SubjectDetails {
  /** A sample value for each setting of a run. A user's settings are validated against it, if it is present. */
  readonly settings?: unknown
  /** Describes a client's operation. Without it, the operation is printed as name=value pairs. */
  readonly describe?: (operation: unknown) => string
}

export interface RegisteredSubject extends SubjectDetails {
  readonly subject: Subject
}

/**
 * Erases the types of a subject's nodes, so that different subjects fit into one list. This is safe because the
 * simulator passes a subject only the nodes that the same subject has made.
 */
export function registerSubject<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  details: SubjectDetails = {},
): RegisteredSubject {
  return { subject: subject as unknown as Subject, ...details }
}
