import { hash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { Instrumenter } from '@stryker-mutator/instrumenter'

export interface RandomMutation {
  /** Depends on the file, the position and the replacement, but not on the seed. */
  readonly name: string
  /** Switches the mutation on in the instrumented source. */
  readonly id: string
  readonly module: string
  readonly description: string
}

export interface Sample {
  /** The number of mutations from which the sample was drawn. */
  readonly population: number
  readonly mutations: readonly RandomMutation[]
  /** The instrumented text of each module. */
  readonly sources: Readonly<Record<string, string>>
}

type StrykerMutant = Awaited<ReturnType<Instrumenter['instrument']>>['mutants'][number]

const sourceFiles = 'packages/synod/src/{protocols,journal,member,store,machine,sqlite}/**/*.ts'
const options = { plugins: null, excludedMutations: [], ignorers: [] }
const logger = { debug: () => undefined, info: () => undefined, isDebugEnabled: () => false, warn: console.warn }

/** Draws uniformly from all mutations that Stryker generates. The same seed and source give the same sample. */
export async function drawSample(seed: number, count: number): Promise<Sample> {
  const instrumenter = new Instrumenter(logger as unknown as ConstructorParameters<typeof Instrumenter>[0])
  const paths = globSync(sourceFiles, { exclude: ['**/*.test.ts', '**/testdata/**'] })
  const all: StrykerMutant[] = []
  for (const name of paths) {
    const file = { name, content: readFileSync(name, 'utf8'), mutate: true }
    all.push(...(await instrumenter.instrument([file], options)).mutants)
  }

  // Sorting by a hash of the seed and the name shuffles the mutations reproducibly.
  const drawn = all
    .map((mutant) => ({ mutant, rank: hash('sha1', `${seed} ${nameOf(mutant)}`) }))
    .toSorted((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant)

  // Instrumented code is slow, so the tests get it only at the sampled positions.
  const { files, mutants } = await instrumenter.instrument(
    [...Map.groupBy(drawn, ({ fileName }) => fileName)].map(([name, ofFile]) => ({
      name,
      content: readFileSync(name, 'utf8'),
      mutate: ofFile.map(({ location }) => location),
    })),
    options,
  )

  const ids = new Map(mutants.map((mutant) => [nameOf(mutant), mutant.id]))
  const mutations = drawn.map((mutant) => {
    const name = nameOf(mutant)
    const description = describe(mutant)
    const id = ids.get(name)
    if (id === undefined) throw new Error(`Stryker did not instrument ${description}`)
    return { name, id, module: mutant.fileName, description }
  })

  const sources = Object.fromEntries(files.map(({ name, content }) => [name, content]))
  return { population: all.length, mutations, sources }
}

function nameOf({ fileName, location: { start, end }, replacement }: StrykerMutant): string {
  return hash('sha1', [fileName, start.line, start.column, end.line, end.column, replacement].join(' ')).slice(0, 8)
}

function describe({ fileName, location: { start, end }, replacement }: StrykerMutant): string {
  const lines = readFileSync(fileName, 'utf8').split('\n')
  const old = [...lines.slice(start.line, end.line), lines[end.line]?.slice(0, end.column)]
    .join(' ')
    .slice(start.column)
  return `${fileName}:${start.line + 1}: ${shorten(old)} → ${shorten(replacement)}`
}

function shorten(code: string): string {
  return code.replaceAll(/\s+/g, ' ').replace(/(?<=^.{80}).+/, '…')
}
