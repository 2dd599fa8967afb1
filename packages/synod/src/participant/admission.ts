import type { Halt, Hello, NodeId, Refusal } from '../core/index.ts'

/**
 * Decides whether a `Participant` may start its protocol, and which peers may connect to it. The danger is a
 * participant that has lost its disk: it has forgotten its promises, and could break them. Production uses
 * `DirectoryAdmission`, which keeps such a participant out. A `Halt` is a reason for which the participant must stop.
 */
export interface Admission {
  /** The random ID that was chosen when the data directory was created. Undefined until the directory is open. */
  readonly diskId: string | undefined
  /**
   * Reads the participant's identity from the directory, and checks that the directory is intact. `hasJournal` says
   * whether it contains a journal. `done` receives a `Halt` if the participant must not start from this directory.
   */
  open(hasJournal: boolean, done: (refused: Halt | undefined) => void): void
  /** Called with a peer's handshake. It must call `answer` with a refusal, or with undefined to accept the peer. */
  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void
  /** Called when a peer has accepted this participant's handshake. */
  welcomed(by: NodeId): void
  /** Called when a peer has refused this participant. Returns a `Halt` if the participant must stop. */
  refused(by: NodeId, refusal: Refusal): Halt | undefined
  /** Called when the last connection from a peer has closed. */
  disconnected(from: NodeId): void
  /** Adds to a halt's message what the operator should do. */
  advise(halt: Halt): Halt
  /** Calls `start` once this participant is admitted, which may be immediately. */
  onceAdmitted(start: () => void): void
}

/** Admits every participant. It is safe only where no disk is ever lost. */
export function admitAll(diskId: string): Admission {
  return {
    diskId,
    open: (_, done) => done(undefined),
    greeted: (_, answer) => answer(undefined),
    welcomed: () => undefined,
    refused: () => undefined,
    disconnected: () => undefined,
    advise: (halt) => halt,
    onceAdmitted: (start) => start(),
  }
}
