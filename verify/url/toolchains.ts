import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/release/artifacts.ts'
import { findProgram } from '../../scripts/programs.ts'
import { cached } from '../cache.ts'

/** The clients of other languages. */
export const foreignClients = [
  'python-libsql',
  'python-serverless',
  'python-libsql-client',
  'sqlalchemy',
  'django',
  'go',
] as const

export type ForeignClient = (typeof foreignClients)[number]

export const migrationTools = ['goose', 'atlas', 'alembic'] as const

export type MigrationTool = (typeof migrationTools)[number]

/** A program and its first arguments. */
export type Command = readonly [string, ...string[]]

const pythonFolder = join(import.meta.dirname, 'python')
const goFolder = join(import.meta.dirname, 'go')

/** Returns why the client cannot be tried on this machine, or undefined if it can. */
export function missingToolchain(client: string): string | undefined {
  if (![...foreignClients, ...migrationTools].some((foreign) => foreign === client)) return undefined

  const tool = ['go', 'goose', 'atlas'].includes(client) ? 'go' : 'python3'
  return findProgram(tool) === undefined ? `there is no ${tool} on the PATH` : undefined
}

/** Installs the client if necessary. Its program takes one more argument, `steps` or `session`. */
export function commandOf(client: ForeignClient): Command {
  return client === 'go' ? [buildGo('.', 'url-go')] : [installPython(), '-B', join(pythonFolder, 'main.py'), client]
}

/** Installs the tool if necessary. Its program rebuilds the table `authors`. */
export function migratorOf(tool: MigrationTool): Command {
  if (tool === 'alembic') return [installPython(), '-B', join(pythonFolder, 'alembic_rebuild.py')]
  return [buildGo('./migrate', 'url-go-migrate'), tool]
}

function installPython(): string {
  const requirements = join(pythonFolder, 'requirements.txt')

  const environment = cached('url-python', readFileSync(requirements, 'utf8'), (folder) => {
    execFileSync('python3', ['-m', 'venv', folder], { stdio: 'inherit' })

    // libsql-client would also install the tools that build its manual.
    const flags = ['--no-deps', '--quiet', '--disable-pip-version-check', '--requirement', requirements]
    execFileSync(join(folder, 'bin/pip'), ['install', ...flags], { stdio: 'inherit' })
  })
  return join(environment, 'bin/python')
}

/** Go has a cache of its own. */
function buildGo(source: string, name: string): string {
  const program = join(root, '.cache', name)
  execFileSync('go', ['build', '-buildvcs=false', '-o', program, source], { cwd: goFolder, stdio: 'inherit' })
  return program
}
