import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { beforeAll, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { Running, temporaryFolder } from '../fixtures/processes.ts'

// Goal: Kubernetes would accept every manifest in packaging/, and knows each of its fields. Method: the package
// kubernetes-models has TypeScript types for Kubernetes' schema. Each document becomes a literal of its type, and the
// compiler checks it, because the package's own validators let unknown fields pass. Copies with a typo must fail.

const root = join(import.meta.dirname, '../../../..')
const models = fileURLToPath(new URL('.', import.meta.resolve('kubernetes-models')))

const read = (name: string): string => readFileSync(join(root, 'packaging', name), 'utf8')
const files = readdirSync(join(root, 'packaging')).filter((name) => name.endsWith('.yaml'))

/** Pairs of a correct text in campaign.yaml and a typo for it. */
const typos = [
  ['completionMode:', 'completionMod:'],
  ['completionMode: Indexed', 'completionMode: Index'],
  ['podFailurePolicy:', 'podFailurPolicy:'],
  ['action: FailIndex', 'action: FailedIndex'],
  ['containerName:', 'container:'],
  ['completions: 100', 'completions: many'],
  ['apiVersion: batch/v1', 'apiVersion: batch/v2'],
] as const

/** Returns TypeScript that compiles only if each document of the manifest matches the schema for its kind. */
function programOf(yaml: string): string {
  const statements = parseAllDocuments(yaml).map((document) => {
    if (document.errors.length > 0) throw new AggregateError(document.errors)
    const object = document.toJS() as { readonly apiVersion: string; readonly kind: string }
    const module = JSON.stringify(join(models, object.apiVersion, `${object.kind}.js`))
    return `void (${JSON.stringify(object)} satisfies import(${module}).I${object.kind})`
  })
  return statements.join('\n')
}

let compilerErrors: string[]

// Run the compiler once for all tests. Each error line starts with the name of its file.
beforeAll(async () => {
  using folder = temporaryFolder()
  const texts = [
    ...files.map((name) => [name, read(name)] as const),
    ...typos.map(([right, wrong], i) => [`typo-${i}`, read('campaign.yaml').replace(right, wrong)] as const),
  ]
  for (const [name, yaml] of texts) writeFileSync(join(folder.path, `${name}.mts`), programOf(yaml))

  const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'nodenext', '--lib', 'es2022']
  const args = [...options, ...texts.map(([name]) => `${name}.mts`)]
  const { stdout } = await new Running(join(root, 'node_modules/.bin/tsc'), args, { directory: folder.path }).ended()
  compilerErrors = stdout.split('\n').filter((line) => /^\S/.test(line))
})

test(`the schema of Kubernetes accepts ${files.join(', ')}`, () => {
  expect(compilerErrors.filter((line) => !line.startsWith('typo-'))).toEqual([])
})

test.each(typos.map(([, wrong], i) => [wrong, i] as const))('it refuses %s', (_, i) => {
  expect(compilerErrors.filter((line) => line.startsWith(`typo-${i}.`))).toHaveLength(1)
})
