// Loads the program with the brokers, and tells the page how far it is. From then on the
// program itself responds to the page.
importScripts('wasm_exec.js') // of the Go distribution

onmessage = async ({ data: { code, data, bytes, brokers } }) => {
  let loaded = 0
  const load = async url => {
    const response = await fetch(url)
    if (!response.ok) throw new Error(`${url}: the server returned ${response.status}`)
    const counted = new TransformStream({
      transform(piece, out) {
        loaded += piece.length
        postMessage({ loaded: loaded / bytes })
        out.enqueue(piece)
      },
    })
    return response.body.pipeThrough(counted)
  }
  const unpack = packed => packed.pipeThrough(new DecompressionStream('gzip'))
  try {
    const [program, content] = await Promise.all([load(code), load(data)])
    const go = new Go()
    go.argv = ['oncelog', String(brokers)]
    const [{ instance }, packed] = await Promise.all([
      WebAssembly.instantiateStreaming(new Response(unpack(program), { headers: { 'Content-Type': 'application/wasm' } }), go.importObject),
      new Response(content).blob(),
    ])
    await fill(new Uint8Array(instance.exports.mem.buffer), unpack(packed.stream()).getReader())
    await go.run(instance)
    postMessage({ failed: 'they have stopped. Load the page again.' })
  } catch (error) {
    postMessage({ failed: `the program could not be loaded (${error.message}). Load the page again.` })
  }
}

async function fill(memory, reader) {
  let at = 0
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    memory.set(read.value, at)
    at += read.value.length
  }
}
