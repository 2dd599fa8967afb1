import { cpSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Project } from '../installation/project.ts'
import type { Build } from './builds.ts'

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
