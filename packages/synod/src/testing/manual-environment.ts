import {
  sha256,
  type AnswersReads,
  type ChangesMembership,
  type Clocked,
  type Command,
  type Dated,
  type Decides,
  type Digest,
  type Digests,
  type Environment,
  type Index,
  type InstallsSnapshots,
  type Leads,
  type Membership,
  type Milliseconds,
  type Mines,
  type NodeId,
  type ReadId,
  type Reorganizes,
  type Signature,
  type Signs,
  type SnapshotId,
  type TakesSnapshots,
  type Term,
  type TimerName,
} from '../core/index.ts'

/**
 * The environment of a node in a `ManualWorld`: everything that a protocol can call. Besides sending, storing and
 * timers, it has every optional capability that Synod's protocols use:
 *
 * - clocks (`Clocked`, `Dated`), signatures (`Signs`), hashing (`Digests`) and mining (`Mines`)
 * - the notifications with which log engines and blockchains inform their host. The world records `decide`, and ignores
 *   the others. It has no state machine, so it takes no snapshots.
 *
 * To replace a method, call `Object.assign(env, { send })`. A spread (`{ ...env }`) copies only the members of
 * `Environment` and `Decides`.
 */
export type ManualEnvironment<Message, Durable> = Environment<Message, Durable> & Decides & ManualCapabilities

/**
 * The optional capabilities of a `ManualEnvironment`.
 *
 * They are the methods of a class because a spread does not copy such methods. A program may supply a capability of its
 * own by writing `{ now, ...env }`. If `env` had `now` as a plain property, the spread would overwrite the program's.
 */
export class ManualCapabilities
  implements
    Clocked,
    Dated,
    Signs,
    Mines,
    Digests,
    Leads,
    AnswersReads,
    ChangesMembership,
    InstallsSnapshots,
    TakesSnapshots,
    Reorganizes
{
  /** The node's simulated clocks, keys and mining hardware, which the world provides. */
  readonly #machine: Clocked & Dated & Signs & Mines

  constructor(machine: Clocked & Dated & Signs & Mines) {
    this.#machine = machine
  }

  now(): Milliseconds {
    return this.#machine.now()
  }

  date(): Milliseconds {
    return this.#machine.date()
  }

  sign(statement: Uint8Array): Signature {
    return this.#machine.sign(statement)
  }

  verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean {
    return this.#machine.verify(signer, statement, signature)
  }

  mine(timer: TimerName, header: Uint8Array, target: bigint): void {
    this.#machine.mine(timer, header, target)
  }

  minedNonce(header: Uint8Array, target: bigint): number {
    return this.#machine.minedNonce(header, target)
  }

  digest(bytes: Uint8Array): Digest {
    return sha256(bytes)
  }

  // Notifications that the world ignores.
  led(_by: NodeId | undefined, _term: Term): void {}
  readable(_id: ReadId, _index: Index): void {}
  unreadable(_id: ReadId): void {}
  reconfigured(_membership: Membership, _index: Index): void {}
  install(_snapshot: SnapshotId): void {}
  takeSnapshot(_snapshot: SnapshotId): void {}
  adopt(_kept: Index, _commands: readonly Command[]): void {}
}
