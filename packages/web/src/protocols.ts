import type { Explorable } from 'synod/internal/explorer'
import type { Plan } from 'synod/internal/simulator'
import type { ExploredLens } from './recording/explored-lens.ts'
import type { Record } from './recording/recorder.ts'

/** The exports of `lenses/<name>.ts`, where the name is that of a subject or a model. */
interface LensModule {
  /** Shows a simulated run. */
  readonly record?: Record
  /** Shows a model checker path. */
  readonly explored?: ExploredLens
  /** The heading of a model checker path, if there is no `explored`. Default: the name. */
  readonly title?: string
  /** Lets a lesson avoid loading the registry, which contains every protocol. */
  readonly model?: Explorable
}

const lenses = import.meta.glob<LensModule>('./lenses/*.ts')

/** Loads a lens together with its protocol. Returns an empty module if there is no such lens. */
export async function loadLens(name: string): Promise<LensModule> {
  return (await lenses[`./lenses/${name}.ts`]?.()) ?? {}
}

/** Throws `ArtefactUnreadable` if the protocol is not in the registry. */
export async function recordOf(plan: Plan): Promise<Record> {
  const { protocol } = plan
  const record = (await loadLens(protocol)).record ?? (await import('./registered.ts')).genericRecord(protocol)
  await (await import('./recording/recorder.ts')).loadClientsOf(plan)
  return record
}
