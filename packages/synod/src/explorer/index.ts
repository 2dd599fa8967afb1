/**
 * A model checker: it tries every order of deliveries, timeouts, syncs, crashes and random choices within given bounds.
 * It runs the production classes themselves, and published specifications in `models/`.
 *
 * @module
 */
export { ActorSpace } from './actors/actor-space.ts'
export type { Situation, SituationNode, StepProperty, SystemProperty } from './actors/system-properties.ts'
export type { Damage, Envelope, HistoryFold, Input, Output, RepeatedEvents, System } from './actors/system.ts'
export { NamesMatter } from './actors/names.ts'
export { copy } from './encoding.ts'
export { ExplorationUnreadable, isExploration, readExploration, writeExploration } from './exploration.ts'
export type { Exploration } from './exploration.ts'
export { collisionBound } from './fingerprints.ts'
export { catalogue } from './models/catalogue.ts'
export { describeModel, integer, toggle } from './explorable.ts'
export type { Bound, Chosen, Explorable } from './explorable.ts'
export { publishedSpace } from './models/published.ts'
export type { Published } from './models/published.ts'
export { ModelSpace } from './model-space.ts'
export type { Model, ModelProperty, ModelState, Take } from './model.ts'
export { searchingWithSleepSets, searchWithSleepSets } from './search/sleep-sets.ts'
export { search, searching } from './search/search.ts'
export type { Progress, Searching, SearchReport } from './search/search-run.ts'
export { replay, type Finding } from './search/path.ts'
export { walking } from './search/random-walk.ts'
export type { Happening, Scene, SceneNode, Shows } from './scene.ts'
export type { Space } from './space.ts'
