import { resolve } from 'node:path'

/** Matches `file:app.db`, `file:/srv/app.db`, `file:///srv/app.db` and `file://localhost/srv/app.db`. */
const fileUrl = /^file:(?:\/\/(?:localhost)?(?=\/)|(?!\/\/))(?<path>[^?#]+)$/i

/**
 * Returns the absolute path in the option `url`. Like `@libsql/client`, and unlike the URL standard, it allows a relative
 * path. The errors do not quote the URL, because it may contain a token.
 */
export function pathInFileUrl(url: string): string {
  if (/^(?:file:)?:memory:/i.test(url))
    throw new TypeError(
      'url: `:memory:` is not supported, because a member keeps its log on disk: remove `url`, and pass a temporary ' +
        'directory as `data`',
    )

  const remoteScheme = /^(?:libsql|https?|wss?):/i.exec(url)?.[0]
  if (remoteScheme !== undefined)
    throw new TypeError(
      `url: a ${remoteScheme} URL names a remote database, but Synod's members hold the database themselves: ` +
        "download it as a SQLite file, and pass that as in 'file:app.db'",
    )

  const encodedPath = fileUrl.exec(url)?.groups?.['path']
  if (encodedPath === undefined)
    throw new TypeError("url must be like 'file:app.db' or 'file:///srv/app.db', without a host or parameters")

  const path = decodePath(encodedPath)
  // In `file:///C:/app.db`, the slash before the drive is not part of the path.
  return resolve(process.platform === 'win32' ? path.replace(/^\/(?=[a-z]:)/i, '') : path)
}

function decodePath(path: string): string {
  try {
    return decodeURIComponent(path)
  } catch (cause) {
    throw new TypeError('url has an invalid percent-encoding: write a percent sign as %25', { cause })
  }
}
