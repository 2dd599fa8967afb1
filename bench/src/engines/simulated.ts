import { changeCases, measureChange } from './changes.ts'
import { costCases, measureCost, type Cost } from './cost.ts'
import { catchUpCases, measureRecovery } from './laggards.ts'
import { engineNames } from './measured-world.ts'
import { measureOutage, outageCases } from './outages.ts'
import { measurePartition, partitionCases } from './partitions.ts'
import { measureRepair, repairCases } from './repairs.ts'
import { quantile, table } from './tables.ts'

/** The size of the simulations. */
export interface Amount {
  /** The number of seeds for measurements that depend on chance. Partitions and lagging members get fewer. */
  readonly seeds: number
  /** The number of operations in each row of `cost`. */
  readonly operations: number
}

/** Measurements in the simulator, by name. Each returns a table. */
export const simulated: Readonly<Record<string, (amount: Amount) => string>> = {
  cost: ({ operations }) =>
    table(
      ['load', 'engine', 'frames', 'bytes', 'syncs', 'ms', 'frames by message type'],
      costCases.flatMap((of) =>
        engineNames.map((engine) => [of.name, engine, ...costColumns(measureCost(engine, of, operations))]),
      ),
    ),
  outages: ({ seeds }) =>
    table(
      [
        'cluster',
        'engine',
        'without service: median, p99',
        'rounds',
        'lagging member elected',
        'frames, bytes to elect',
      ],
      outageCases.flatMap((of) =>
        engineNames.map((engine) => {
          const all = perSeed(of.size > 4096 ? fewer(seeds) : seeds, (seed) => measureOutage(engine, of, seed))
          const lagging = all.filter(({ laggingMemberLeads }) => laggingMemberLeads).length
          return [
            of.name,
            engine,
            `${medianAndP99(all.map(({ downtime }) => downtime))} ms of ${all.length}`,
            mean(all.map(({ terms }) => terms)).toFixed(2),
            of.laggedFor > 0 ? `${((100 * lagging) / all.length).toFixed(0)} %` : '',
            `${mean(all.map(({ electionFrames }) => electionFrames)).toFixed(1)}, ${mean(all.map(({ electionBytes }) => electionBytes)).toFixed(0)}`,
          ]
        }),
      ),
    ),
  partitions: ({ seeds }) =>
    table(
      [
        'partition',
        'engine',
        'longest time without service: median, worst',
        'elections',
        'members served',
        'once healed',
      ],
      partitionCases.flatMap((of) =>
        engineNames.map((engine) => {
          const all = perSeed(fewer(seeds), (seed) => measurePartition(engine, of, seed, 60_000))
          return [
            of,
            engine,
            `${medianAndWorst(all.map(({ longest }) => longest))} ms`,
            range(all.map(({ elections }) => elections)),
            range(all.map(({ served }) => served)),
            `${medianAndWorst(all.map(({ healed }) => healed))} ms`,
          ]
        }),
      ),
    ),
  laggards: ({ seeds }) =>
    table(
      ['lagging member', 'engine', 'catch-up time: median, worst', 'frames', 'bytes'],
      catchUpCases.flatMap((of) =>
        engineNames.map((engine) => {
          const all = perSeed(fewer(seeds), (seed) => measureRecovery(engine, of, seed))
          return [
            of.name,
            engine,
            `${medianAndWorst(all.map(({ took }) => took))} ms`,
            medianOf(all.map(({ frames }) => frames)),
            medianOf(all.map(({ bytes }) => bytes)),
          ]
        }),
      ),
    ),
  repairs: ({ seeds }) =>
    table(
      ['damaged record in one of five members', 'engine', 'repaired', 'repair time: median, worst', 'bytes'],
      repairCases.flatMap((of) =>
        engineNames.map((engine) => {
          const all = perSeed(fewer(seeds), (seed) => measureRepair(engine, of, seed))
          const took = all.flatMap((repair) => repair.took ?? [])
          return [
            of.name,
            engine,
            `${took.length} of ${all.length}`,
            took.length === 0 ? 'not within 20 s' : `${medianAndWorst(took)} ms`,
            medianOf(all.map(({ bytes }) => bytes)),
          ]
        }),
      ),
    ),
  changes: ({ seeds }) =>
    table(
      [
        'a learner replaces',
        'engine',
        'answered',
        'complete: median, worst',
        'longest without service',
        'extra frames',
      ],
      changeCases.flatMap((of) =>
        engineNames.map((engine) => {
          const all = perSeed(fewer(seeds), (seed) => measureChange(engine, of, seed))
          return [
            of,
            engine,
            `${medianAndWorst(all.map(({ answered }) => answered))} ms`,
            `${medianAndWorst(all.map(({ over }) => over))} ms`,
            `${medianAndWorst(all.map(({ downtime }) => downtime))} ms`,
            mean(all.map(({ frames }) => frames)).toFixed(0),
          ]
        }),
      ),
    ),
}

/** The number of seeds for slow simulations. */
function fewer(seeds: number): number {
  return Math.ceil(seeds / 20)
}

function perSeed<T>(seeds: number, measure: (seed: number) => T): T[] {
  return Array.from({ length: seeds }, (_, i) => measure(i + 1))
}

function costColumns({ frames, bytes, syncs, milliseconds, kinds }: Cost): string[] {
  const parts = [...kinds].toSorted(([, a], [, b]) => b - a).filter(([, count]) => count >= 0.005)
  return [
    frames.toFixed(2),
    bytes.toFixed(0),
    syncs.toFixed(2),
    milliseconds.toFixed(2),
    parts.map(([kind, count]) => `${kind} ${count.toFixed(2)}`).join('; '),
  ]
}

function mean(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0) / numbers.length
}

function medianOf(numbers: readonly number[]): string {
  return quantile(numbers, 0.5).toFixed(0)
}

function medianAndP99(numbers: readonly number[]): string {
  return [0.5, 0.99].map((q) => quantile(numbers, q).toFixed(0)).join(', ')
}

function medianAndWorst(numbers: readonly number[]): string {
  return [0.5, 1].map((q) => quantile(numbers, q).toFixed(0)).join(', ')
}

function range(numbers: readonly number[]): string {
  const least = Math.min(...numbers)
  const most = Math.max(...numbers)
  return least === most ? `${least}` : `${least} to ${most}`
}
