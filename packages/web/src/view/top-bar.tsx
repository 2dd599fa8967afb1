import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { lessonLink, openedLink, scenarioLink } from '../session/link.ts'
import { messageOf, type Session } from '../session/session.ts'

interface TopBarProps {
  readonly session: Session
  readonly redraw: () => void
}

/** The links to the front page and the manual, the title, and the buttons that open, save and share a run. */
export function TopBar({ session, redraw }: TopBarProps): JSX.Element {
  // `reading` is set while a lesson is open, and `player` during free play.
  const { reading, player, notice } = session
  const isFrontPage = reading === undefined && player === undefined
  const manualUrl = document.querySelector<HTMLMetaElement>('meta[name=manual]')?.content

  return (
    <header class="top">
      {isFrontPage ? <b>Synod</b> : <a href="#">‹ Lessons</a>}
      <span class="title">
        {reading?.lesson.listing.title}
        {player !== undefined && freePlayTitle(session, player.record.lens.title)}
      </span>
      <a class="manual" href={manualUrl}>
        Manual
      </a>
      {reading === undefined ? (
        <RunButtons session={session} redraw={redraw} />
      ) : (
        // Opens the run of the lesson's current step in free play, at the same moment.
        <a class="button" href={scenarioLink(reading.name, reading.step.at, reading.step.run)}>
          Free play
        </a>
      )}
      <Notice notice={notice} />
    </header>
  )
}

/** `origin` says where the run comes from. If that is a lesson, the title links back to the lesson. */
function freePlayTitle({ origin }: Session, protocolTitle: string): JSX.Element | string {
  if (origin.lesson === undefined) return `${origin.title}: ${protocolTitle}`
  return (
    <>
      Free play: <a href={lessonLink(origin.lesson)}>{origin.title}</a>
    </>
  )
}

/** Opens a run from a file. During free play, the current run can also be saved, or shared as a link. */
function RunButtons({ session, redraw }: TopBarProps): JSX.Element {
  const runAndReport = async (act: () => Promise<void>): Promise<void> => {
    try {
      await act()
    } catch (error) {
      session.notice = messageOf(error)
    }
    redraw()
  }

  return (
    <div class="buttons">
      <label class="button">
        Open a run
        <input
          type="file"
          accept=".json"
          onChange={({ currentTarget }) => void runAndReport(() => openChosenFile(session, currentTarget))}
        />
      </label>
      {session.player !== undefined && (
        <>
          <button
            type="button"
            class="button"
            onClick={() => void runAndReport(async () => download(await session.save()))}
          >
            Save
          </button>
          <button type="button" class="button" onClick={() => void runAndReport(() => copyLink(session))}>
            Copy link
          </button>
        </>
      )}
    </div>
  )
}

async function openChosenFile(session: Session, input: HTMLInputElement): Promise<void> {
  const file = input.files?.[0]
  // Clear the input, because the browser reports no change if the same file is chosen twice in a row.
  input.value = ''
  if (file === undefined) return

  await session.openArtefact(await file.text(), file.name)

  // A run from a file has no URL, so the address gets a placeholder. If it kept naming the previous page, a click on a
  // link to that page would not change the address, and nothing would happen.
  history.pushState(null, '', openedLink)
}

/** A message for the student, such as an error. It scrolls into view, because the student may be far down the page. */
function Notice({ notice }: { readonly notice: string }): JSX.Element {
  const note = useRef<HTMLParagraphElement>(null)
  useEffect(() => {
    if (notice !== '') note.current?.scrollIntoView({ block: 'nearest' })
  }, [notice])

  return (
    <p ref={note} class="note" role="status">
      {notice}
    </p>
  )
}

async function copyLink(session: Session): Promise<void> {
  const link = await session.link()
  if (link === undefined) throw new Error('This run is too long for a link. Save it as a file instead.')

  // The history entry keeps the student's moves (`work`), so that they can still be undone after a reload.
  history.replaceState(session.work, '', link)

  // The clipboard is missing on plain HTTP, and the browser may deny access to it.
  const isCopied = await (navigator.clipboard as Clipboard | undefined)?.writeText(location.href).then(
    () => true,
    () => false,
  )
  session.notice = isCopied === true ? 'The link is copied.' : 'The link is in the address bar.'
}

function download(text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type: 'application/json' }))
  link.download = 'synod-run.json'
  link.click()
  URL.revokeObjectURL(link.href)
}
