// messages yields the server-sent events in a response body. It avoids the body's own iterator, which Safari lacks.
export async function* messages(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const whole = (rest + read.value).split('\n\n')
      rest = whole.pop()
      for (const text of whole) yield parse(text)
    }
  } finally {
    await reader.cancel()
  }
}

function parse(text) {
  const values = name => text.split('\n').filter(line => line.startsWith(`${name}:`)).map(line => line.slice(name.length + 1).trimStart())
  return { type: values('event').at(-1) ?? 'message', data: values('data').join('\n') }
}
