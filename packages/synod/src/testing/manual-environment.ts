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
 * The environment of a node in a `ManualWorld`. It has every capability that Synod's protocols use: `Clocked`, `Dated`,
 * `Signs`, `Digests` and `Mines`, and the notifications of log engines and blockchains. Of those, the world records only
 * `decide`. It has no state machine, so it takes no snapshots.
 *
 * To replace a method, call `Object.assign(env, { send })`. A spread (`{ ...env }`) copies only the members of
 * `Environment` and `Decides`.
 */
export type ManualEnvironment<Message, Durable> = Environment<Message, Durable> & Decides & ManualCapabilities

/**
 * The optional capabilities of a `ManualEnvironment`. They are methods of a class, which a spread does not copy, so a
 * program that supplies its own with `{ now, ...env }` keeps them.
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
