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

/** Each replaces a text in a copy of campaign.yaml, which is compiled under `name`. */
const typos = [
  { right: 'completionMode:', wrong: 'completionMod:' },
  { right: 'completionMode: Indexed', wrong: 'completionMode: Index' },
  { right: 'podFailurePolicy:', wrong: 'podFailurPolicy:' },
  { right: 'action: FailIndex', wrong: 'action: FailedIndex' },
  { right: 'containerName:', wrong: 'container:' },
  { right: 'completions: 100', wrong: 'completions: many' },
  { right: 'apiVersion: batch/v1', wrong: 'apiVersion: batch/v2' },
].map(({ right, wrong }, i) => ({ right, wrong, name: `typo-${i}` }))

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
  const manifests = [
    ...files.map((name) => ({ name, yaml: read(name) })),
    ...typos.map(({ name, right, wrong }) => ({ name, yaml: read('campaign.yaml').replace(right, wrong) })),
  ]
  for (const { name, yaml } of manifests) writeFileSync(join(folder.path, `${name}.mts`), programOf(yaml))

  const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'nodenext', '--lib', 'es2022']
  const args = [...options, ...manifests.map(({ name }) => `${name}.mts`)]
  const { stdout } = await new Running(join(root, 'node_modules/.bin/tsc'), args, { directory: folder.path }).ended()
  // Indented lines only continue the previous error.
  compilerErrors = stdout.split('\n').filter((line) => /^\S/.test(line))
})

test(`the schema of Kubernetes accepts ${files.join(', ')}`, () => {
  expect(compilerErrors.filter((line) => !line.startsWith('typo-'))).toEqual([])
})

test.each(typos)('the schema refuses $wrong', ({ name }) => {
  expect(compilerErrors.filter((line) => line.startsWith(`${name}.`))).toHaveLength(1)
})
