import type { JSX } from 'preact'
import { chapters, lessons } from '../session/course.ts'
import { lessonLink, scenarioLink } from '../session/link.ts'
import { bookmark, finishedLessons } from './progress.ts'

/** Free play starts in a Raft cluster at this time in milliseconds, when the cluster has elected its first leader. */
const freePlayStart = 800

/** The course's table of contents, with the student's progress. */
export function FrontPage(): JSX.Element {
  const finished = finishedLessons()
  const finishedCount = lessons.filter(({ name }) => finished.has(name)).length

  // The course continues at the bookmark. Once that lesson is finished, it continues with the first unfinished one.
  const lastRead = bookmark()
  const unfinished = lessons.filter(({ name }) => !finished.has(name))
  const next = unfinished.find(({ name }) => name === lastRead?.name) ?? unfinished[0]
  const nextPage = next?.name === lastRead?.name ? lastRead?.page : 0
  const hasStarted = finishedCount > 0 || lastRead !== undefined

  const chaptersWithLessons = Object.entries(chapters).filter(([id]) => lessons.some(({ chapter }) => chapter === id))

  return (
    <main class="course">
      <div class="welcome">
        <h1>Consensus, step by step</h1>
        <p>
          How do computers agree when some of them crash or lie? Each lesson takes a few minutes and runs the real
          protocol code in your browser. Then it is your turn to break it.
        </p>
        <p class="buttons">
          {next !== undefined && (
            <a class="button primary" href={lessonLink(next.name, nextPage)}>
              {hasStarted ? `Continue: ${next.title}` : 'Start the course'}
            </a>
          )}
          <a class="button" href={scenarioLink('a-leader-is-lost', freePlayStart)}>
            Free play
          </a>
          <span>
            {finishedCount} of {lessons.length} lessons finished
          </span>
        </p>
      </div>
      {chaptersWithLessons.map(([id, { title, about }], i) => (
        <section>
          <div>
            <h2>
              {i + 1}. {title}
            </h2>
            <p>{about}</p>
          </div>
          <ol>
            {lessons
              .filter(({ chapter }) => chapter === id)
              .map((lesson) => (
                <li>
                  <a href={lessonLink(lesson.name)}>
                    <b>{lesson.title}</b>
                    {finished.has(lesson.name) && (
                      <i role="img" aria-label="finished">
                        ✓
                      </i>
                    )}
                    <span>{lesson.summary}</span>
                  </a>
                </li>
              ))}
          </ol>
        </section>
      ))}
    </main>
  )
}
