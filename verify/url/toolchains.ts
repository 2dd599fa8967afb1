import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/release/artifacts.ts'
import { findProgram } from '../../scripts/programs.ts'
import { cached } from '../cache.ts'

/** The clients of other languages. */
export const foreignClients = ['python-libsql', 'python-serverless', 'sqlalchemy', 'go'] as const

export type ForeignClient = (typeof foreignClients)[number]

/** A program and its first arguments. */
export type Command = readonly [string, ...string[]]

const pythonFolder = join(import.meta.dirname, 'python')
const goFolder = join(import.meta.dirname, 'go')

/** Returns why the client cannot be tried on this machine, or undefined if it can. */
export function missingToolchain(client: string): string | undefined {
  if (!foreignClients.some((foreign) => foreign === client)) return undefined

  const tool = client === 'go' ? 'go' : 'python3'
  return findProgram(tool) === undefined ? `there is no ${tool} on the PATH` : undefined
}

/** Installs the client if necessary. Its program takes one more argument, `steps` or `session`. */
export function commandOf(client: ForeignClient): Command {
  return client === 'go' ? [buildGo()] : [installPython(), '-B', join(pythonFolder, 'main.py'), client]
}

function installPython(): string {
  const requirements = join(pythonFolder, 'requirements.txt')

  const environment = cached('url-python', readFileSync(requirements, 'utf8'), (folder) => {
    execFileSync('python3', ['-m', 'venv', folder], { stdio: 'inherit' })
    const flags = ['--quiet', '--disable-pip-version-check', '--requirement', requirements]
    execFileSync(join(folder, 'bin/pip'), ['install', ...flags], { stdio: 'inherit' })
  })
  return join(environment, 'bin/python')
}

/** Go has a cache of its own. */
function buildGo(): string {
  const program = join(root, '.cache/url-go')
  execFileSync('go', ['build', '-buildvcs=false', '-o', program, '.'], { cwd: goFolder, stdio: 'inherit' })
  return program
}
