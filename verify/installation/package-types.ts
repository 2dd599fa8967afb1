import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { checkPackage, createPackageFromTarballData, type CheckPackageOptions } from '@arethetypeswrong/core'

/** The packages are ES modules, with `exports`. */
const unsupported = new Set(['node10', 'node16-cjs'])

/** Asserts that attw ("Are the types wrong?") finds no problem in a tarball. */
export async function assertTypesResolve(tarball: string, options?: CheckPackageOptions): Promise<void> {
  const unpacked = createPackageFromTarballData(readFileSync(tarball))

  // attw searches all files on every call, which would take three quarters of its time.
  const search = unpacked.directoryExists.bind(unpacked)
  const known = new Map<string, boolean>()
  unpacked.directoryExists = (path) => {
    const exists = known.get(path) ?? search(path)
    known.set(path, exists)
    return exists
  }

  const result = await checkPackage(unpacked, options)
  assert.ok(result.types !== false, `${tarball} has no types`)
  assert.deepEqual(
    result.problems.filter((problem) => !('resolutionKind' in problem && unsupported.has(problem.resolutionKind))),
    [],
  )
}
