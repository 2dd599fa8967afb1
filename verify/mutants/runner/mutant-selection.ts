import { spawnSync } from 'node:child_process'
import { basename } from 'node:path'
import { UsageError } from './command.ts'
import type { Mutant } from './mutant.ts'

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

/** The mutants whose source file, test or entry is in one of `files`. */
export function ofChangedFiles(mutants: readonly Mutant[], files: readonly string[]): readonly Mutant[] {
  const changed = new Set(files)
  return mutants.filter(({ module, test, file }) => changed.has(module) || changed.has(test) || changed.has(file))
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
