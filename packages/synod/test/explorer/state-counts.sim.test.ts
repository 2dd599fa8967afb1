import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { search, type Chosen } from '../../src/explorer/index.ts'
import { ownModels } from '../../src/lab/registry.ts'
import { publishedCounts } from '../../src/lab/model-checking/published-counts.ts'

// Goal: the state counts in verify/state-counts.md match those of a search. Method: search the small rows here. `npm
// run explore:counts` checks the others.
const page = readFileSync(join(import.meta.dirname, '../../../../verify/state-counts.md'), 'utf8')

/** Only rows with fewer states than this are searched, to keep the test short. */
const defaultStatesMax = 1000
/** These models have cheaper states, and so get higher limits. */
const statesMaxByModel: Readonly<Record<string, number>> = {
  raft: 15_000,
  'multi-paxos': 5000,
  paxos: 5000,
  'ben-or': 10_000,
  'ben-or-byzantine': 5000,
  'chandra-toueg': 5000,
  casper: 5000,
}

function isSmall(modelName: string, row: { readonly bounds: string; readonly states: number }): boolean {
  const statesMax = statesMaxByModel[modelName] ?? defaultStatesMax
  // With symmetry reduction, each state costs one evaluation per permutation, and three servers have six of those.
  const costPerState = row.bounds.includes('--symmetry') ? 6 : 1
  return row.states * costPerState < statesMax
}

test('every row of the page belongs to a registered model', () => {
  // In the section on our own models, each row begins with its bounds as flags, which end at two spaces.
  const ownSection = page.slice(page.indexOf('## Our own'), page.indexOf('## With a bug'))
  const boundsOnPage = ownSection.match(/^--.+?(?=  )/gm)
  const boundsOfModels = ownModels.flatMap((model) => publishedCounts(page, model)).map(({ bounds }) => bounds)

  expect(boundsOfModels.toSorted()).toEqual(boundsOnPage?.toSorted())
})

for (const model of ownModels) {
  // A row has its bounds in two forms: as the flags on the page (`bounds`), and parsed for the model (`chosen`).
  const smallRows = publishedCounts(page, model).filter((row) => isSmall(model.name, row))

  test.each(smallRows)(`${model.name} $bounds`, ({ chosen, ...published }) => {
    const { states, generated, depth } = search(model.space(chosen))

    expect(states).toBe(published.states)
    expect(generated).toBe(published.transitions)
    expect(depth).toBe(published.levels)
  })
}

// A _prepared_ search has the flag `--begin`, and starts from a prepared state instead of the initial one.
test('each prepared search on the page finds a planted bug within the same bounds', () => {
  // For each planted bug that the model checker has caught, this file records the model and the bounds.
  const file = join(import.meta.dirname, '../../../../verify/mutants/explorer.json')
  const { caught } = JSON.parse(readFileSync(file, 'utf8')) as {
    caught: Record<string, { model: string; bounds: Chosen }>
  }
  const commands = Object.values(caught).map(({ model, bounds }) => {
    const flags = Object.entries(bounds).map(([name, value]) => `--${name} ${value}`)
    return `${model} ${flags.join(' ')}`
  })
  const searchesThatCaughtBug = new Set(commands)

  const rows = ownModels.flatMap((model) => publishedCounts(page, model).map(({ bounds }) => `${model.name} ${bounds}`))
  const prepared = rows.filter((row) => row.includes('--begin'))

  expect(prepared).not.toEqual([])
  expect(prepared.filter((row) => !searchesThatCaughtBug.has(row))).toEqual([])
})
