import type { Hunted } from './mutant-hunts.ts'
import { mutantNamed, mutate } from './mutant.ts'

/**
 * Searches for one mutant with the simulator, in this process: `node -C @synod/source verify/mutants/runner/mutant-hunt.ts NAME SEEDS
 * SECONDS`. Sends the result to the parent process; without one, prints it.
 */
const [name = '', seeds = '300', seconds = '60'] = process.argv.slice(2)
/** Shrinking takes at most a minute, including the last run. */
const shrinkMs = 57_000

const mutant = mutantNamed(name)
const isApplied = mutate(mutant)

// Imported only here, because a mutant has no effect on a module that is already loaded.
const { drawPlan, shrink, simulate, sizeOf } = await import('synod/internal/simulator')
const { raftSubject } = await import('synod/internal/lab/raft')
report(isApplied() ? hunt() : { seeds: null, why: 'no simulated run loads its module' })

function hunt(): Hunted {
  const deadline = performance.now() + 1000 * Number(seconds)
  for (let seed = 1; seed <= Number(seeds); seed++) {
    if (performance.now() > deadline) return { seeds: null, why: `not found in ${seed - 1} seeds and ${seconds} s` }
    const plan = drawPlan(raftSubject, seed)
    const { violation } = simulate(raftSubject, plan)
    if (violation === undefined) continue
    const began = performance.now()
    const enough = (): boolean => performance.now() > began + shrinkMs
    const shrunk = shrink(raftSubject, plan, violation.invariant, { enough })
    if (shrunk === undefined) throw new Error(`seed ${seed} does not fail again: the simulator is not deterministic`)
    return {
      seeds: seed,
      events: sizeOf(shrunk.plan),
      invariant: violation.invariant,
      runs: shrunk.runs,
      seconds: Math.round((performance.now() - began) / 100) / 10,
      plan: shrunk.plan,
    }
  }
  return { seeds: null, why: `not found in ${seeds} seeds` }
}

function report(found: Hunted): void {
  if (process.send === undefined) console.log(JSON.stringify({ mutant: mutant.name, ...found }, null, 1))
  else process.send(found)
}
