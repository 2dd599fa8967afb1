import { overlay } from '../../../core/overlay.ts'
import type * as world from '../../../lab/log-engine/suite/engine-world.ts'
import * as suite from '../../../lab/log-engine/suite/log-engine-suite.ts'
import * as random from '../../../lab/log-engine/suite/random-world.ts'
import { currentEngine, type GivenEngine } from './engine.ts'

// The test suite for log engines, as the package exports it. It also accepts an engine that was written for an earlier
// release, which it passes through `currentEngine`.

type Environment<Message, Durable> = Parameters<world.LogEngineParts<unknown, Message, Durable, unknown>['create']>[0]

export interface LogEngineParts<State, Message, Durable, Node> extends Omit<
  world.LogEngineParts<State, Message, Durable, Node>,
  'create'
> {
  create(env: Environment<Message, Durable>): GivenEngine<State, Message, Durable>
}

function currentParts<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
): world.LogEngineParts<State, Message, Durable, Node> {
  return overlay(parts, { create: (env: Environment<Message, Durable>) => currentEngine(parts.create(env)) })
}

export function logEngineClaims<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  options?: suite.LogEngineSuiteOptions,
): ReturnType<typeof suite.logEngineClaims> {
  return suite.logEngineClaims(currentParts(parts), options)
}

export function randomWorld<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  seed: number,
  dangers?: random.Dangers,
): random.Met {
  return random.randomWorld(currentParts(parts), seed, dangers)
}
