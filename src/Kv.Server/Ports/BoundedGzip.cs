using System.IO.Compression;
using Grpc.Core;
using Grpc.Net.Compression;

namespace Kv.Server.Ports;

/// <summary>
/// gzip for messages that ends at the port's limit: Grpc.AspNetCore looks at the size of what came, which may be a
/// thousandth of what is in it.
/// </summary>
internal sealed class BoundedGzip(int messageBytesMax) : ICompressionProvider
{
    public const string Name = "gzip";

    public string EncodingName => Name;

    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) =>
        new GZipStream(stream, compressionLevel ?? CompressionLevel.Fastest, leaveOpen: true);

    public Stream CreateDecompressionStream(Stream stream) =>
        new BoundedStream(new GZipStream(stream, CompressionMode.Decompress), messageBytesMax);

    private sealed class BoundedStream(Stream inner, int bytesMax) : Stream
    {
        private int _read;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => _read;
            set => throw new NotSupportedException();
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer)
        {
            int read;
            try
            {
                read = inner.Read(buffer);
            }
            catch (InvalidDataException e)
            {
                throw new RpcException(new Status(StatusCode.Internal, "a compressed message is not valid gzip", e));
            }

            _read += read;
            return _read <= bytesMax ? read : throw Refusal.Of(
                StatusCode.ResourceExhausted,
                $"a message decompresses to over the limit of {bytesMax} bytes (limits.messageBytesMax)",
                new Metadata { { GrpcCalls.ErrorTrailer, GrpcCalls.TooLargeKind } });
        }

        public override void Flush() => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                inner.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
