import type * as current from '../../../core/index.ts'
import type { EngineStatus, FaultModel, Index, Membership, NodeId, SnapshotId, WithLater } from '../../../core/index.ts'

// A program can write its own consensus engine, or read the fields of a built-in one. The engine interface has changed
// in two ways since it was released, and either change would break such a program:
//
// 1. The field `standing` became `status`. Within it, `parting` became `removedPeers`, and `stranded` became
//    `unrepairable`.
// 2. A Byzantine engine used to keep its extra methods in an object named `distrust`. Now it declares a `faultModel`,
//    and has those methods itself (see `ByzantineEngine`).
//
// This file has types that allow both forms, and converts between `standing` and `status`. current-engine.ts converts
// the Byzantine methods.

/** An engine's status, with the field names of earlier releases. */
export interface Standing extends Omit<EngineStatus, 'removedPeers' | 'unrepairable'> {
  /** @deprecated Use `removedPeers` of `EngineStatus`. */
  readonly parting: readonly NodeId[]
  /** @deprecated Use `unrepairable` of `EngineStatus`. */
  readonly stranded: boolean
}

/** The extra members of a Byzantine engine, under their earlier names and as a separate object. */
export interface Distrust {
  readonly witnesses: number
  expects(snapshot: SnapshotId): boolean
  membershipAt?(index: Index): Membership | undefined
  giveUp(index: Index): void
  publish(contact: string, sequence: number): boolean
}

/**
 * The engine interface that the package exports. An engine of any release satisfies it: the newer fields `status` and
 * `faultModel` may be omitted (`WithLater` does that for `status`), and the older ones are still allowed.
 */
export interface LogEngine<State, Message, Durable> extends WithLater<
  Omit<current.LogEngine<State, Message, Durable>, 'faultModel'>,
  'status'
> {
  /** The faults that the engine tolerates. Only an engine that was written for an earlier release may omit it. */
  readonly faultModel?: FaultModel
  /** @deprecated Set `faultModel`, and implement `ByzantineEngine`. */
  readonly distrust?: Distrust
  /** @deprecated Use `status`. */
  readonly standing?: Standing
}

/** An engine as it is passed in. One written for an earlier release has `standing` in place of `status`. */
export type GivenEngine<State, Message, Durable> =
  | LogEngine<State, Message, Durable>
  | (Omit<LogEngine<State, Message, Durable>, 'status'> & { readonly standing: Standing })

/** For the deprecated `standing`: a view of the status that also knows the earlier names of its fields. */
export function standingOf(status: EngineStatus): Standing {
  return viewWithAliases(status, { parting: 'removedPeers', stranded: 'unrepairable' }) as Standing
}

type WithStatus<State, Message, Durable> = LogEngine<State, Message, Durable> & { readonly status: EngineStatus }

/** Returns the same object, after adding a `status` if it has only `standing`. */
export function withStatus<State, Message, Durable>(
  engine: GivenEngine<State, Message, Durable>,
): WithStatus<State, Message, Durable> {
  if (!('status' in engine)) {
    if (!('standing' in engine)) throw new TypeError('an engine needs the field `status`')

    const earlier = engine as { readonly standing: Standing }
    // A getter, because the engine may replace its `standing` at any time.
    const get = (): object => viewWithAliases(earlier.standing, { removedPeers: 'parting', unrepairable: 'stranded' })
    Object.defineProperty(engine, 'status', { get })
  }
  return engine as WithStatus<State, Message, Durable>
}

/**
 * Returns a view of `fields` with extra names. With the aliases `{ parting: 'removedPeers' }`, reading `view.parting`
 * reads `fields.removedPeers`. A copy would not do, because it would miss later changes to the fields.
 */
function viewWithAliases(fields: object, aliases: Readonly<Record<PropertyKey, string>>): object {
  return new Proxy(fields, {
    get(_, name): unknown {
      const realName = Object.hasOwn(aliases, name) ? aliases[name] : undefined
      return Reflect.get(fields, realName ?? name)
    },
  })
}
