// The deprecated exports of `synod/explorer`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../explorer.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.

export { /** @deprecated Use `NotIrrelevant`. */ NotIrrelevant as NotDead } from '../../explorer/actors/irrelevance-check.ts'
export { /** @deprecated Run `synod explore`. */ ExplorationUnreadable } from '../../explorer/exploration.ts'
export { /** @deprecated Run `synod explore`. */ explorationVersion } from '../../explorer/exploration.ts'
export { /** @deprecated Run `synod explore`. */ isExploration } from '../../explorer/exploration.ts'
export { /** @deprecated Run `synod explore`. */ readExploration } from '../../explorer/exploration.ts'
export { /** @deprecated Run `synod explore`. */ writeExploration } from '../../explorer/exploration.ts'
export { /** @deprecated Run `synod explore`. */ type Exploration } from '../../explorer/exploration.ts'
export { /** @deprecated Internal, with no public replacement. */ collisionBound } from '../../explorer/fingerprints.ts'
export { /** @deprecated Run `synod explore`. */ catalogue } from '../../explorer/models/catalogue.ts'
export { /** @deprecated Internal, with no public replacement. */ parameter } from '../../explorer/explorable.ts'
export { /** @deprecated Internal, with no public replacement. */ type Chosen } from '../../explorer/explorable.ts'
export { /** @deprecated Internal, with no public replacement. */ type Explorable } from '../../explorer/explorable.ts'
export { /** @deprecated Internal, with no public replacement. */ type Parameter } from '../../explorer/explorable.ts'
export { /** @deprecated Run `synod explore`. */ publishedSpace } from '../../explorer/models/published.ts'
export { /** @deprecated Run `synod explore`. */ type Published } from '../../explorer/models/published.ts'
export { /** @deprecated Run `synod explore`. */ paxosRegister } from '../../explorer/models/register/paxos-register.ts'
export { /** @deprecated Internal. Derive the type from `ActorSpace`. */ type Shows } from '../../explorer/scene.ts'
export { /** @deprecated Use `randomWalk`. */ walking } from '../../explorer/search/random-walk.ts'
export { /** @deprecated Use `search`. */ searching } from '../../explorer/search/search.ts'
export { /** @deprecated Internal, with no public replacement. */ type Progress } from '../../explorer/search/search-run.ts'
export { /** @deprecated Use `search`. */ type Searching } from '../../explorer/search/search-run.ts'
export { /** @deprecated Use `searchWithSleepSets`. */ searchingWithSleepSets } from '../../explorer/search/sleep-sets.ts'
export { /** @deprecated Internal. Derive the type from `ActorSpace`. */ type Independence } from '../../explorer/space.ts'
export { /** @deprecated Internal, with no public replacement. */ permutations } from '../../explorer/symmetry.ts'
