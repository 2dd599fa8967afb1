import { writeExploration } from 'synod/internal/explorer'
import { exhibitFlp, explorableFlp, type Exhibit } from 'synod/internal/lab/flp'
import { exitCodes } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { replayHint } from './replay-hint.ts'
import { writeExplorationFile } from './artefact.ts'
import { pathLines, readable } from './readable.ts'
import type { ExploreOptions } from './settings.ts'

/**
 * `synod explore flp`: follows the impossibility proof of Fischer, Lynch and Paterson to build a Paxos run that never
 * decides. Prints the steps of the proof, and saves the run in the replay file `artefact`. `chosen` has the values of
 * the flags `--participants` and `--steps`.
 *
 * In the proof, each participant starts with an input bit, and a configuration is a state of the whole system. A
 * configuration is bivalent if it can still lead to both decisions, 0 and 1. The run starts in a bivalent configuration
 * and proceeds in stages. Each stage delivers the message that has waited longest, but first lets other events happen
 * if that is necessary to stay bivalent. See docs/learn/flp.md.
 */
export function exploreFlp(
  chosen: Readonly<Record<string, number>>,
  artefact: string,
  { json = false }: ExploreOptions,
): number {
  const { participants = 3, steps = 1000 } = chosen
  const began = performance.now()
  const proof = exhibitFlp(participants, steps)
  const seconds = (performance.now() - began) / 1000

  const { property, path, inputs } = proof
  // A replay file stores the model's parameters (`bounds`) as numbers, so input bits such as "011" are stored as 3.
  const bounds = { ...chosen, inputs: Number.parseInt(inputs, 2) }
  writeExplorationFile(
    artefact,
    writeExploration({
      model: explorableFlp.name,
      bounds,
      property,
      text: 'no process has decided',
      start: 0,
      path,
    }),
  )

  if (json) printJson({ ...proof, seconds, artefact })
  else printProof(proof, seconds, artefact)
  return exitCodes.ok
}

/** How many steps of a long run are printed. */
const stepsShown = 40

function printProof(proof: Exhibit, seconds: number, artefact: string): void {
  const { initial, inputs, run, path, witnesses: schedulesByDecision, kept: bivalentSteps } = proof

  printLine("Lemma 2. The initial configurations, by the participants' input bits:")
  for (const configuration of initial) printLine(`  ${configuration.inputs}  ${configuration.valence}`)

  printLine(`\n${inputs} is bivalent. A schedule that decides 0:`)
  for (const line of pathLines(schedulesByDecision['0'])) printLine(line)
  printLine('A schedule that decides 1:')
  for (const line of pathLines(schedulesByDecision['1'])) printLine(line)

  printLine('\nLemma 3. Each pending event, after any events that must come first to keep the configuration bivalent:')
  for (const { event, before } of bivalentSteps) printLine(`  ${[...before, event].map(readable).join('; then ')}`)

  printLine('\nThe run (--- marks each delivery of the message that had waited longest):')
  // `run.stages` has the number of the step at which each stage ends.
  for (const [i, line] of pathLines(path.slice(0, stepsShown)).entries()) {
    const endsStage = run.stages.includes(i + 1)
    printLine(endsStage ? `${line}  ---` : line)
  }
  if (path.length > stepsShown) printLine(`   …  up to step ${path.length}`)

  printLine(
    `\n${path.length} steps in ${run.stages.length} stages, in ${seconds.toFixed(1)} s. No message waited for more than ${run.longestWait} steps, no process crashed, and none decided.`,
  )
  printLine(
    `In ${run.detours} stages, delivering the message at once would have fixed the decision, so other events came first.`,
  )
  printLine(replayHint(artefact))
}
