using System.Net.Http.Headers;
using System.Runtime.CompilerServices;

namespace Kv.Rpc.Client;

/// <summary>
/// Reports when bytes of a response's body arrive. The socket's bytes do not show that: a proxy sends HTTP/2 frames of
/// its own, also while the server behind it is frozen.
/// </summary>
internal sealed class ResponseBytesHandler(HttpMessageHandler inner, Action onBytes) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        HttpContentHeaders headers = response.Content.Headers;
        Stream body = await response.Content.ReadAsStreamAsync(CancellationToken.None).ConfigureAwait(false);
        response.Content = new StreamContent(new ReportingStream(body, onBytes));
        foreach ((string name, IEnumerable<string> values) in headers)
        {
            response.Content.Headers.TryAddWithoutValidation(name, values);
        }

        return response;
    }

    private sealed class ReportingStream(Stream body, Action onBytes) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Report(await body.ReadAsync(buffer, cancellationToken).ConfigureAwait(false));

        public override int Read(byte[] buffer, int offset, int count) => Report(body.Read(buffer, offset, count));

        public override void Flush() => body.Flush();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                body.Dispose();
            }

            base.Dispose(disposing);
        }

        private int Report(int count)
        {
            if (count > 0)
            {
                onBytes();
            }

            return count;
        }
    }
}
