// Users can run Synod's test suite on a consensus engine of their own. The suite knows only the current engine
// interface, but a user's engine may have been written for an earlier release, with `standing` in place of `status`,
// for example. So the package exports these wrappers, which convert each engine before the suite sees it.

import { overlay } from '../../../core/overlay.ts'
import type * as world from '../../../lab/log-engine/suite/engine-world.ts'
import * as suite from '../../../lab/log-engine/suite/log-engine-suite.ts'
import * as random from '../../../lab/log-engine/suite/random-world.ts'
import { currentEngine } from './current-engine.ts'
import type { GivenEngine } from './engine.ts'

/** The argument from which the suite creates an engine. */
type Environment<Message, Durable> = Parameters<world.LogEngineParts<unknown, Message, Durable, unknown>['create']>[0]

/** Describes the engine under test. `create` may return an engine of any release. */
export interface LogEngineParts<State, Message, Durable, Node> extends Omit<
  world.LogEngineParts<State, Message, Durable, Node>,
  'create'
> {
  create(env: Environment<Message, Durable>): GivenEngine<State, Message, Durable>
}

/** Returns a view of `parts` whose `create` converts each new engine to the current interface. */
function currentParts<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
): world.LogEngineParts<State, Message, Durable, Node> {
  return overlay(parts, { create: (env: Environment<Message, Durable>) => currentEngine(parts.create(env)) })
}

/** Returns the suite's tests (its claims) for an engine. */
export function logEngineClaims<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  options?: suite.LogEngineSuiteOptions,
): ReturnType<typeof suite.logEngineClaims> {
  return suite.logEngineClaims(currentParts(parts), options)
}

/**
 * Runs an engine in one simulated cluster with random faults, which `seed` determines. `dangers` enables optional kinds
 * of fault. Returns how often each kind of event, such as `crash`, has happened.
 */
export function randomWorld<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  seed: number,
  dangers?: random.Dangers,
): random.Met {
  return random.randomWorld(currentParts(parts), seed, dangers)
}
