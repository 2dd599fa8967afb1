/**
 * A model checker. Within given bounds, it tries every order of message deliveries, timeouts, disk syncs, crashes and
 * random choices, using the same classes that run in production.
 *
 * ```ts
 * const space = new ActorSpace({ nodes, make: (env) => new Paxos(env), network: 'set', bounds, properties })
 * const { states, complete, findings } = search(space)
 * ```
 *
 * @module
 */
export { ActorSpace } from '../explorer/actors/actor-space.ts'
export { NotIrrelevant } from '../explorer/actors/irrelevance-check.ts'
export { NamesMatter } from '../explorer/actors/names.ts'
export type { System } from '../explorer/actors/system.ts'
export { ModelSpace } from '../explorer/model-space.ts'
export type { Model } from '../explorer/model.ts'
export { replay, type Step } from '../explorer/search/path.ts'
export { randomWalk, type WalkOptions } from '../explorer/search/random-walk.ts'
export type { SearchOptions, SearchReport } from '../explorer/search/search-run.ts'
export { search } from '../explorer/search/search.ts'
export { searchWithSleepSets, type SleepOptions } from '../explorer/search/sleep-sets.ts'
export type { Space } from '../explorer/space.ts'
