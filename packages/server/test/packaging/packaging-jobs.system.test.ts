import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { run, temporaryFolder } from '../fixtures/processes.ts'
import type { Ended } from '../fixtures/processes.ts'

// Goal: the pods of a Kubernetes Job in packaging/ divide its work between them, and share one volume. Method: run two
// processes at once in one folder, with the Job's own arguments. Later flags override these to keep the work small.
// campaign.yaml runs the simulator with many seeds, and walks.yaml runs random walks of the model checker.

interface Job {
  readonly kind: string
  readonly spec: { readonly template: { readonly spec: { readonly containers: readonly { args: string[] }[] } } }
}

/** Returns the command-line arguments of the Job in a manifest. */
function argumentsOf(file: string): string[] {
  const text = readFileSync(join(import.meta.dirname, '../../../../packaging', file), 'utf8')
  const documents = parseAllDocuments(text).map((document) => document.toJS() as Job)
  return documents.find(({ kind }) => kind === 'Job')?.spec.template.spec.containers[0]?.args ?? []
}

/** Runs `synod` once for each of two pods, with the pod's index filled in as Kubernetes does. */
async function runTwoPods(args: readonly string[], directory: string): Promise<Ended[]> {
  const pods = ['0', '1'].map((index) => args.map((arg) => arg.replaceAll('$(JOB_COMPLETION_INDEX)', index)))
  return Promise.all(pods.map(async (podArgs) => run([...podArgs, '--json'], { directory })))
}

test("a campaign's pods together run every seed exactly once", async () => {
  using volume = temporaryFolder()
  writeFileSync(join(volume.path, 'short.json'), JSON.stringify({ nodes: 3, duration: 200, faults: [] }))

  const pods = await runTwoPods(
    [...argumentsOf('campaign.yaml'), '--seed-count=3', '--scenario=short.json'],
    volume.path,
  )

  expect(pods).toMatchObject([{ code: 0 }, { code: 0 }])
  expect(pods.map(({ stdout }): unknown => JSON.parse(stdout).seeds)).toEqual([
    { run: 3, first: 1, last: 3 },
    { run: 3, first: 4, last: 6 },
  ])
  // The pods have found no violation, and so have saved no file.
  expect(readdirSync(volume.path)).toEqual(['short.json'])
})

test('the pods take different random walks, as many as configured', async () => {
  using volume = temporaryFolder()

  const pods = await runTwoPods([...argumentsOf('walks.yaml'), '--walks=3'], volume.path)

  expect(pods).toMatchObject([{ code: 0 }, { code: 0 }])
  // `generated` counts the states that a pod has visited, and `ends` its finished walks.
  const [first, second] = pods.map(({ stdout }) => JSON.parse(stdout) as { generated: number; ends: number })
  expect(first?.generated).not.toBe(second?.generated)
  expect(first?.ends).toBe(3)
  expect(second?.ends).toBe(3)
})

test('each pod keeps the violation that its walks have found', async () => {
  using volume = temporaryFolder()
  const flags = argumentsOf('walks.yaml').filter((arg) => /^--(order|seed|walks|artefact)=/.test(arg))

  // This model has a known violation. `--artefact` names the file in which each pod saves it.
  const pods = await runTwoPods(['explore', 'single-copy-register', '--servers=2', ...flags], volume.path)

  expect(pods).toMatchObject([{ code: 1 }, { code: 1 }])
  expect(readdirSync(volume.path)).toHaveLength(2)
})
