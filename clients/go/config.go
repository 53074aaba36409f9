package kvstore

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"time"
)

// Config has the settings of a client. Only Seeds is required.
type Config struct {
	// Seeds are addresses such as 10.0.0.1:7400. One element may have several, separated by commas.
	Seeds       []string
	Credentials Credentials
	// Timeout is how long a call is retried, unless its context ends sooner; 10 s by default.
	Timeout time.Duration
	// OtherSites need other credentials. The seeds of sites with the same ones go into Seeds.
	OtherSites []Site
	// AnySite uses the one cluster of the seeds, also if it is a standby.
	AnySite bool
	// Logger receives failures of background work, such as renewals and jobs; slog's default if it is nil.
	Logger *slog.Logger
}

// A Site is a primary or one of its standbys.
type Site struct {
	Seeds       []string
	Credentials Credentials
}

// Credentials say who the client is, and whom it trusts.
type Credentials struct {
	// TLS is nil for a cluster without it. See [LoadTLS].
	TLS   *tls.Config
	Token string
	// TokenFile is read again each second, so the client follows a rotation.
	TokenFile string
}

// LoadTLS reads PEM files. The names of the certificate and its key are empty if the client has none.
func LoadTLS(caFile, certFile, keyFile string) (*tls.Config, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	authorities, err := os.ReadFile(caFile)
	if err == nil && !config.RootCAs.AppendCertsFromPEM(bytes.TrimPrefix(authorities, []byte("\ufeff"))) {
		err = fmt.Errorf("%s has no PEM certificate", caFile)
	}
	if err == nil && certFile+keyFile != "" {
		config.Certificates = make([]tls.Certificate, 1)
		config.Certificates[0], err = tls.LoadX509KeyPair(certFile, keyFile)
	}
	if err != nil {
		return nil, failure(ErrInvalid, "%w", err)
	}
	return config, nil
}

var tokenForm = regexp.MustCompile(`^\x{feff}?\s*([!-~]{1,256})\s*$`)

// An identity has the credentials of one site. The session's mutex guards it.
type identity struct {
	Credentials
	readAt time.Time
}

func newIdentity(given Credentials) (*identity, error) {
	own := &identity{Credentials: given}
	switch {
	case given.Token != "" && given.TokenFile != "":
		return nil, failure(ErrInvalid, "give either Token or TokenFile")
	case given.Token != "":
		return own, own.take([]byte(given.Token), nil)
	case given.TokenFile != "":
		return own, own.take(os.ReadFile(given.TokenFile))
	}
	return own, nil
}

func (i *identity) token(age time.Duration) string {
	if i.TokenFile != "" && time.Since(i.readAt) >= age {
		// While the file is being replaced, the last good token stays.
		_ = i.take(os.ReadFile(i.TokenFile))
	}
	return i.Token
}

func (i *identity) take(text []byte, err error) error {
	i.readAt = time.Now()
	word := tokenForm.FindSubmatch(text)
	if word == nil {
		return failure(ErrInvalid, "%w", cmp.Or(err, errors.New("a token is one word of 1 to 256 ASCII characters")))
	}
	i.Token = string(word[1])
	return nil
}
