import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { introductionOf } from '../../scripts/reference/api.ts'

// Each protocol's API page opens with a program, whose last comment states what it prints. The programs are saved in a
// project outside the repository, as a reader would save them. They run as JavaScript, and compile as TypeScript.

const repository = join(import.meta.dirname, '../..')
const project = mkdtempSync(join(tmpdir(), 'synod-programs-'))

const protocols = readdirSync(join(repository, 'packages/synod/src/protocols'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)

/** Returns the first code block of the protocol's module comment, or an empty string if there is none. */
function programOf(protocol: string): string {
  const introduction = introductionOf({ folder: join(repository, 'packages/synod'), file: protocol })
  return /^```ts\n(.+?)^```$/ms.exec(introduction)?.[1] ?? ''
}

function statedOutput(program: string): string {
  const [, comment = ''] = program.split('// Prints:\n')
  return comment.replaceAll(/^\/\/ /gm, '')
}

/** Loading Synod takes longer than any program, so one process runs them all. */
const runner = `
for (const protocol of process.argv.slice(2)) {
  console.log('== ' + protocol)
  await import('./' + protocol + '.mjs').catch((error) => console.log(error))
}`

/** Returns what each program printed, including any error. */
async function runPrograms(): Promise<Map<string, string>> {
  writeFileSync(join(project, 'runner.mjs'), runner)
  const flags = await bundledLibraryFlags()
  const args = [...flags, 'runner.mjs', ...protocols]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, encoding: 'utf8' })
  if (status !== 0) throw new Error(`the programs could not be run: ${stderr}`)

  const outputs = stdout.split(/^== .*\n/m).slice(1)
  return new Map(protocols.map((protocol, position) => [protocol, outputs[position] ?? '']))
}

let printed: Map<string, string>

beforeAll(async () => {
  symlinkSync(join(repository, 'node_modules'), join(project, 'node_modules'))
  for (const protocol of protocols) {
    const program = programOf(protocol)
    writeFileSync(join(project, `${protocol}.mjs`), program)
    writeFileSync(join(project, `${protocol}.mts`), program)
  }

  printed = await runPrograms()
})

afterAll(() => rmSync(project, { recursive: true }))

describe.for(protocols)('the page of %s', (protocol) => {
  const program = programOf(protocol)

  test('opens with a program that imports the protocol, and only public entry points', () => {
    const specifiers = Array.from(program.matchAll(/ from '(.+)'$/gm), ([, specifier = '']) => specifier)

    expect(specifiers).toContain(`synod/${protocol}`)
    for (const specifier of specifiers) expect(specifier).toMatch(/^synod(\/[a-z-]+)?$/)
  })

  test('states what the program prints', () => {
    expect(statedOutput(program), 'the program must end with a comment "// Prints:"').not.toBe('')
    expect(printed.get(protocol)).toBe(statedOutput(program))
  })
})

test('the programs compile with the declarations of the last build', () => {
  const compilerOptions = { module: 'nodenext', strict: true, noEmit: true, skipLibCheck: true, types: ['node'] }
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*.mts'] }))

  // Several threads would each check the same declarations.
  const tsc = join(repository, 'node_modules/.bin/tsc')
  const { status, stdout } = spawnSync(tsc, ['--singleThreaded'], { cwd: project, encoding: 'utf8' })

  expect(stdout).toBe('')
  expect(status).toBe(0)
})
