import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Project } from '../installation/project.ts'
import type { Build } from './builds.ts'
import type { Compilation } from './compilation.ts'

export function assertKept(released: readonly string[], current: readonly string[]): void {
  assert.ok(released.length > 0, 'the release has no names to compare')
  const kept = new Set(current)
  const gone = released.filter((name) => !kept.has(name))
  assert.ok(gone.length === 0, `these released names are gone:\n  ${gone.join('\n  ')}`)
}

/** Lists the values and types that a source tree exports, and their public fields and methods. */
export function exportedNames(compilation: Compilation, root: string): string[] {
  const names: string[] = []
  for (const { name, shape } of compilation.exportsOf(root)) {
    names.push(name)
    for (const member of shape.members.keys()) names.push(`${name}.${member}`)
  }
  return names
}

/** Lists the commands of `synod`, with their flags and environment variables. */
export function commandNames({ command }: Build): string[] {
  const lister = new URL('list-commands.ts', import.meta.url).href
  // For `completion`, the command also defines the flags that it otherwise loads on demand.
  const args = ['--import', lister, command, 'completion']
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as string[]
}

/** Compiles a release's examples with the current packages, which finds changed signatures. */
export function assertExamplesCompile(released: Build, { root }: Build): void {
  using project = new Project()
  cpSync(join(released.root, 'examples'), project.folder, { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(project.folder, 'node_modules'))
  // The base file lacks the source condition, so the compiler reads the declarations that users get.
  const compilerOptions = {
    noEmit: true,
    composite: false,
    declaration: true,
    isolatedDeclarations: false,
    lib: ['esnext'],
    types: ['node'],
  }
  project.write('tsconfig.json', JSON.stringify({ extends: join(root, 'tsconfig.base.json'), compilerOptions }))
  project.run(join(root, 'node_modules/.bin/tsc'))
}
