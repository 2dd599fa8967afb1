// Finds a protocol's lens by name. A lens translates a protocol's states and messages for the page (recording/lens.ts).

import type { Explorable } from 'synod/internal/explorer'
import type { Plan } from 'synod/internal/simulator'
import type { ExploredLens } from './recording/explored-lens.ts'
import type { Record as RecordRun } from './recording/recorder.ts'

/** The exports of `lenses/<name>.ts`, where the name is that of a simulated protocol or of a model checker's model. */
interface LensModule {
  /** Simulates a run of the protocol, and records it for display. */
  readonly record?: RecordRun
  /** The lens for a path that the model checker has found. */
  readonly explored?: ExploredLens
  /** The heading of such a path, if the module has no `explored` lens. Default: the model's name. */
  readonly title?: string
  /** The model itself. Without it, the page finds the model in registered.ts, which loads every protocol. */
  readonly model?: Explorable
}

/** For the path of each lens module, a function that loads it. The bundler expands the pattern. */
const lenses = import.meta.glob<LensModule>('./lenses/*.ts')

/** Loads a lens together with its protocol. Returns an empty module if there is no such lens. */
export async function loadLens(name: string): Promise<LensModule> {
  return (await lenses[`./lenses/${name}.ts`]?.()) ?? {}
}

/** Returns the function that records runs of a plan's protocol. Throws `ArtefactUnreadable` for an unknown protocol. */
export async function recordOf(plan: Plan): Promise<RecordRun> {
  const { protocol } = plan
  const lens = await loadLens(protocol)
  const record = lens.record ?? (await import('./registered.ts')).genericRecord(protocol)

  // Some plans have clients that watch and lock, whose code must be loaded before the run starts.
  const { loadClientsOf } = await import('./recording/recorder.ts')
  await loadClientsOf(plan)
  return record
}
