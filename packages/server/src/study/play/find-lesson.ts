import { UsageError } from '../../base/exit.ts'
import { closest } from '../../base/suggestions.ts'

/** An entry of the playground's `lessons.json`. */
export interface ListedLesson {
  readonly name: string
  readonly chapter: string
  /** Orders the lessons within a chapter. */
  readonly position: number
  /** The protocol that the lesson simulates. A lesson that shows a model checker path has none. */
  readonly protocol?: string | undefined
}

/**
 * Resolves the argument of `synod play NAME`. Returns the name of the lesson that is called so, or else that of the
 * first lesson of this chapter or protocol. Throws `UsageError` if there is none.
 */
export function findLesson(name: string, lessons: readonly ListedLesson[]): string {
  const ordered = lessons.toSorted((a, b) => a.position - b.position)
  const found =
    ordered.find((lesson) => lesson.name === name) ??
    ordered.find(({ chapter }) => chapter === name) ??
    ordered.find(({ protocol }) => protocol === name)
  if (found !== undefined) return found.name

  const chapters = [...new Set(lessons.map(({ chapter }) => chapter))].toSorted()
  const protocols = lessons.flatMap(({ protocol }) => protocol ?? [])
  const suggestion = closest(name, [...lessons.map((lesson) => lesson.name), ...chapters, ...protocols])
  const advice =
    suggestion === undefined
      ? `run \`synod play\` to see all lessons, or name a chapter: ${chapters.join(', ')}`
      : `did you mean ${suggestion}?`
  throw new UsageError(`there is no file or lesson named ${JSON.stringify(name)}: ${advice}`)
}
