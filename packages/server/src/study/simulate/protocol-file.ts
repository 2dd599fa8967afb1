import { existsSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, extname, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { isMainThread } from 'node:worker_threads'
import { isInstance } from 'synod/internal/core'
import type { Subject } from 'synod/internal/simulator'
import { messageOf, UsageError } from '../../base/exit.ts'
import { isExecutable } from '../../base/package-files.ts'
import { printError } from '../../terminal/output.ts'

// Loads the modules that users pass to `synod simulate`, `explore`, `play` and `exercise`, and explains why one fails.

const extensions: ReadonlySet<string> = new Set(['.js', '.mjs', '.ts', '.mts'])
/** The valid names of a user's protocol. They are restricted because they become part of file names. */
const validName = /^[\w-]{1,40}$/

/** Whether the argument is a file name. No built-in protocol has a name like this. */
export function isFile(name: string): boolean {
  return extensions.has(extname(name)) || /[/\\]/.test(name)
}

/** Loads a user's protocol: the result of `describeProtocol`, exported as `subject`. Throws `UsageError`. */
export async function subjectOfFile(file: string): Promise<Subject> {
  if (!existsSync(file)) throw new UsageError(`${file} does not exist: expected a module that exports a protocol`)
  // Each worker thread loads the file again, and the warning should appear only once.
  if (isMainThread) warnOfSecondInstallation(file)

  refuseInExecutable(file)
  const { subject } = await moduleOf(file)
  if (!isSubject(subject)) {
    throw new UsageError(
      `${file} exports no protocol: expected \`export const subject = describeProtocol({ … })\`, using synod/simulator`,
    )
  }

  if (!validName.test(subject.name)) {
    throw new UsageError(
      `${file}: the protocol name ${JSON.stringify(subject.name)} must consist of at most 40 letters, digits, _ and -`,
    )
  }

  return subject
}

/** The path that `synod` resolves to from a module, or undefined if it does not resolve. */
export function synodPathFrom(module: string): string | undefined {
  try {
    return createRequire(module).resolve('synod')
  } catch {
    return undefined
  }
}

/**
 * Warns if the user's module imports another installation of `synod` than this command does. One copy of the library
 * does not recognize another's error classes, so an expected halt can look like a bug.
 */
function warnOfSecondInstallation(file: string): void {
  const modulesCopy = synodPathFrom(resolve(file))
  const commandsCopy = synodPathFrom(import.meta.filename)
  if (modulesCopy === undefined || commandsCopy === undefined || modulesCopy === commandsCopy) return

  printError(
    `warning: ${file} imports another copy of synod (${modulesCopy}) than this command (${commandsCopy}), which can cause false ` +
      `violations. Run \`npx synod\` in ${dirname(resolve(file))}`,
  )
}

/**
 * When Synod runs as a single executable, its library is built in. A user's protocol or attack cannot import that copy,
 * so it would load a second one, with the same risk of false violations.
 */
export function refuseInExecutable(file: string): void {
  if (isExecutable())
    throw new UsageError(`the single executable cannot load ${file}: run \`npx synod\` in the project that has it`)
}

/** Imports a user's module. Throws `UsageError`. */
export async function moduleOf(file: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    return (await import(pathToFileURL(resolve(file)).href)) as Readonly<Record<string, unknown>>
  } catch (error) {
    throw new UsageError(`${file} cannot be loaded: ${whyNotLoaded(file, error)}`, { cause: error })
  }
}

/** Explains a failed import of `file`, and says what to do if the cause is a common one. */
function whyNotLoaded(file: string, error: unknown): string {
  const message = messageOf(error)

  if (statSync(file, { throwIfNoEntry: false })?.isDirectory() === true) return 'it is a directory. Name a file in it'
  if (/^Cannot use import statement|^Unexpected token 'export'/.test(message))
    return 'Node.js reads it as CommonJS. Rename it to end in .mts or .mjs, or set "type": "module" in package.json'
  if (message.startsWith("Cannot find package 'synod'"))
    return `${message}. Move the file into a project in which synod is installed`

  if (isInstance(error, SyntaxError)) {
    // Node.js begins the stack of a syntax error with `FILE:LINE` and the source text, before `SyntaxError: …`.
    const positionAndSource = /^(\S+:\d+\n.*?)\s+^SyntaxError/ms.exec(error.stack ?? '')?.[1]
    if (positionAndSource !== undefined) return `${message}\n\n${positionAndSource}`
  }

  // This message may be about the module itself, or about a TypeScript file that the module imports.
  if (/^Unknown file extension "\.[cm]?ts"/.test(message)) {
    return (
      `Node.js ${process.versions.node} does not run TypeScript here. ` +
      'Use Node.js 22.18 or newer, or compile the file to JavaScript first'
    )
  }

  return message
}

function isSubject(value: unknown): value is Subject {
  if (typeof value !== 'object' || value === null) return false

  const { name, play, operation, settings, sizes } = value as Partial<Subject>
  const hasMethods = [play, operation, settings].every((method) => typeof method === 'function')
  return typeof name === 'string' && hasMethods && Array.isArray(sizes)
}
