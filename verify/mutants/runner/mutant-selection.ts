import { spawnSync } from 'node:child_process'
import { basename } from 'node:path'
import { UsageError } from './command.ts'
import type { Mutant } from './mutant.ts'
import { modules } from '../../../scripts/modules.ts'

/**
 * The mutants that `words` select; all, if there are no words. A word is a file in `verify/mutants`, by its name or
 * its path, or else a part of a mutant's name. Throws `UsageError` for a word without a match.
 */
export function ofNames<Entry extends Pick<Mutant, 'name' | 'file'>>(
  mutants: readonly Entry[],
  words: readonly string[],
): readonly Entry[] {
  const selected = words.flatMap((word) => {
    const inFile = mutants.filter(({ file }) => basename(file, '.txt') === basename(word, '.txt'))
    const found = inFile.length > 0 ? inFile : mutants.filter(({ name }) => name.includes(word))
    if (found.length === 0) throw new UsageError(`no mutant is called ${word}: see the files in verify/mutants`)
    return found
  })
  return words.length === 0 ? mutants : [...new Set(selected)]
}

/** The mutants whose module, test or own file may have changed with `files`, and always those of Raft. */
export function ofChangedModules(mutants: readonly Mutant[], files: readonly string[]): readonly Mutant[] {
  if (files.some(isTooling)) return mutants
  const own = new Set(files)
  const changed = new Set(files.map(moduleOf))
  return mutants.filter(
    ({ file, module, test }) =>
      own.has(file) || [module, test].some((path) => isOfRaft(path) || changed.has(moduleOf(path))),
  )
}

/**
 * The files that differ between this working tree and the commit where its branch left `commit`, relative to the root
 * of the project.
 */
export function changedFiles(commit: string): string[] {
  return [
    ...git('diff', '--name-only', '--relative', '--merge-base', commit, '--'),
    ...git('ls-files', '--others', '--exclude-standard'),
  ]
}

function git(...args: readonly string[]): string[] {
  const { status, stdout, stderr, error } = spawnSync('git', args, { encoding: 'utf8' })
  if (error !== undefined) throw error
  if (status !== 0) throw new UsageError(`git ${args.join(' ')}: ${stderr.trim()}`)
  return stdout.split('\n').filter((line) => line !== '')
}

/** The module of a file in the library, or the package of any other file. */
function moduleOf(path: string): string {
  const [, place = '', module = ''] =
    /^(?:packages\/)?([a-z]+)\/(?:(?:src|test\/fixtures|test)\/([a-z]+)\/)?/.exec(path) ?? []
  return place === 'synod' && module in modules ? module : `${place}/`
}

function isOfRaft(path: string): boolean {
  return path.startsWith('packages/synod/src/protocols/raft/')
}

/** Whether every run of a mutant depends on this file. */
function isTooling(path: string): boolean {
  return /^(verify\/mutants\/runner\/|scripts\/thorough|vitest\.config|package-lock|tsconfig)/.test(path)
}
