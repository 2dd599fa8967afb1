import type { CommandContext } from 'synod/internal/machine'
import { versioned } from '../../../../packages/synod/src/machine/plain/versioned.ts'
import type { SimulatedReplicasOptions } from '../../../../packages/synod/src/testing/replicas/simulated-replicas-options.ts'
import type { SimulatedReplicas } from '../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'

/** A command's name, and the time that it has seen. */
export interface Stamp {
  readonly name: string
  readonly time: number
}

type Stamps = readonly Stamp[]

export type TimeReplicas = SimulatedReplicas<Stamps, string, Stamps>

/** Returns a machine that lists the stamps of all commands in log order. A command is its name. */
export function stampMachine(
  isVersioned: boolean,
): SimulatedReplicasOptions<Stamps, string, Stamps, unknown>['machine'] {
  const initial = (): Stamps => []
  if (!isVersioned) return { initial, apply: (stamps, name) => [...stamps, { name, time: Date.now() }] }

  const apply = (stamps: Stamps, name: string, { now }: CommandContext): Stamps => [...stamps, { name, time: now }]
  return versioned({ version: 1, initial, apply })
}
